/** Every view has an address below /console/, which can be sent to a colleague. */
import { useEffect, useState } from 'preact/hooks';

const BASE = '/console/';

/** Where the page is: `/console/topics/orders?tab=records` is path `topics`, `orders` and query `tab`. */
export interface Place {
  readonly path: readonly string[];
  readonly query: Readonly<Record<string, string>>;
}

export function placeOf(pathname: string, search: string): Place {
  const path = pathname
    .slice(BASE.length)
    .split('/')
    .filter((part) => part !== '')
    .map((part) => decoded(part.replace(/^~/, '')));
  return { path, query: Object.fromEntries(new URLSearchParams(search)) };
}

/** The address of a view; what is undefined or empty stays out of it. */
export function addressOf(
  path: readonly string[],
  query: Readonly<Record<string, string | undefined>> = {},
): string {
  // A browser goes up at a part that is "..", however it is encoded.
  const parts = path.map((part) => encodeURIComponent(part).replace(/^(?=[.~])/, '~'));
  const given = Object.entries(query).flatMap(([name, value]) =>
    value === undefined || value === '' ? [] : [[name, value]],
  );
  const search = given.length === 0 ? '' : `?${new URLSearchParams(given).toString()}`;
  return `${BASE}${parts.join('/')}${search}`;
}

/** Goes to another address of the console; `replace` leaves no trace for "back". */
export function goTo(address: string, { replace = false }: { readonly replace?: boolean } = {}): void {
  if (replace) history.replaceState(undefined, '', address);
  else history.pushState(undefined, '', address);
  dispatchEvent(new Event('popstate'));
}

/** The present place; the component is drawn again when it changes. */
export function usePlace(): Place {
  const [place, setPlace] = useState(here);
  useEffect(() => {
    const moved = (): void => {
      setPlace(here());
    };
    addEventListener('popstate', moved);
    return () => {
      removeEventListener('popstate', moved);
    };
  }, []);
  return place;
}

/** Links into the console change the view without loading the page anew. */
export function followLinks(): void {
  document.addEventListener('click', (event) => {
    if (event.defaultPrevented || event.button !== 0) return;
    if (event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return;
    const link = event.target instanceof Element ? event.target.closest('a') : null;
    if (link === null || link.target !== '' || link.hash !== '' || link.hasAttribute('download')) return;
    if (link.origin !== location.origin || !link.pathname.startsWith(BASE)) return;
    if (link.pathname.startsWith(`${BASE}api/`)) return;
    event.preventDefault();
    goTo(link.href);
    scrollTo(0, 0);
  });
}

function here(): Place {
  return placeOf(location.pathname, location.search);
}

/** An address that somebody typed may be no valid encoding. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
