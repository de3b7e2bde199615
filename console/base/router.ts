/** Client-side router. Every view has a shareable URL under /console/. */
import { useEffect, useState } from 'preact/hooks';

const BASE = '/console/';

/**
 * A parsed console URL. For example, `/console/topics/orders?tab=records` has the path segments `topics` and
 * `orders` and the query parameter `tab`.
 */
export interface Route {
  readonly path: readonly string[];
  readonly query: Readonly<Record<string, string>>;
}

export function parseRoute(pathname: string, search: string): Route {
  const path = pathname
    .slice(BASE.length)
    .split('/')
    .filter((part) => part !== '')
    .map((part) => decodeSegment(part.replace(/^~/, '')));
  return { path, query: Object.fromEntries(new URLSearchParams(search)) };
}

/** Builds the URL of a view. Query parameters that are undefined or empty are omitted. */
export function urlOf(
  path: readonly string[],
  query: Readonly<Record<string, string | undefined>> = {},
): string {
  // Browsers resolve a ".." segment even if it is percent-encoded, so escape a leading "." or "~" with a "~"
  // prefix.
  const parts = path.map((part) => encodeURIComponent(part).replace(/^(?=[.~])/, '~'));
  const given = Object.entries(query).flatMap(([name, value]) =>
    value === undefined || value === '' ? [] : [[name, value]],
  );
  const search = given.length === 0 ? '' : `?${new URLSearchParams(given).toString()}`;
  return `${BASE}${parts.join('/')}${search}`;
}

/** Navigates to a console URL. With `replace`, it replaces the current history entry instead of adding one. */
export function navigate(address: string, { replace = false }: { readonly replace?: boolean } = {}): void {
  if (replace) history.replaceState(undefined, '', address);
  else history.pushState(undefined, '', address);
  dispatchEvent(new Event('popstate'));
}

/** Returns the current route and re-renders the component when the route changes. */
export function useRoute(): Route {
  const [route, setRoute] = useState(currentRoute);
  useEffect(() => {
    const moved = (): void => {
      setRoute(currentRoute());
    };
    addEventListener('popstate', moved);
    return () => {
      removeEventListener('popstate', moved);
    };
  }, []);
  return route;
}

/** Intercepts clicks on links within the console, so that they change the view without a page reload. */
export function interceptLinks(): void {
  document.addEventListener('click', (event) => {
    if (event.defaultPrevented || event.button !== 0) return;
    if (event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return;
    const link = event.target instanceof Element ? event.target.closest('a') : null;
    if (link === null || link.target !== '' || link.hash !== '' || link.hasAttribute('download')) return;
    if (link.origin !== location.origin || !link.pathname.startsWith(BASE)) return;
    if (link.pathname.startsWith(`${BASE}api/`)) return;
    event.preventDefault();
    navigate(link.href);
    scrollTo(0, 0);
  });
}

function currentRoute(): Route {
  return parseRoute(location.pathname, location.search);
}

/** Decodes a path segment. A segment with invalid percent-encoding, as in a mistyped URL, is returned unchanged. */
function decodeSegment(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
