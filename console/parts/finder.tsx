/** Search box that filters a list by name. The filter text is stored in the URL. */
import { addressOf, goTo, usePlace } from '../base/router.js';
import { textOf } from './field.js';

export function Finder({ label }: { readonly label: string }) {
  const { path, query } = usePlace();
  return (
    <input
      type="search"
      class="finder"
      aria-label={label}
      placeholder={label}
      value={query['find'] ?? ''}
      onInput={(event) => {
        goTo(addressOf(path, { ...query, find: textOf(event) }), { replace: true });
      }}
    />
  );
}

/** Returns the items whose name contains the filter text, ignoring case. */
export function useFound<T>(all: readonly T[], nameOf: (each: T) => string): readonly T[] {
  const wanted = usePlace().query['find']?.toLowerCase() ?? '';
  return wanted === '' ? all : all.filter((each) => nameOf(each).toLowerCase().includes(wanted));
}
