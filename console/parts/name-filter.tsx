/** Search box that filters a list by name. The filter text is stored in the URL. */
import { urlOf, navigate, useRoute } from '../base/router.js';
import { textOf } from './field.js';

export function NameFilter({ label }: { readonly label: string }) {
  const { path, query } = useRoute();
  return (
    <input
      type="search"
      class="finder"
      aria-label={label}
      placeholder={label}
      value={query['find'] ?? ''}
      onInput={(event) => {
        navigate(urlOf(path, { ...query, find: textOf(event) }), { replace: true });
      }}
    />
  );
}

/** Returns the items whose name contains the filter text, ignoring case. */
export function useFiltered<T>(all: readonly T[], nameOf: (each: T) => string): readonly T[] {
  const filterText = useRoute().query['find']?.toLowerCase() ?? '';
  return filterText === '' ? all : all.filter((each) => nameOf(each).toLowerCase().includes(filterText));
}
