/** The address of the page is its state: everything a page shows is read from it, and every control changes it. */

import { signal } from '@preact/signals';

/** The address of the UI; ends with a slash. The server, or a proxy in front of it, decides. */
export const base = new URL('./', document.baseURI).pathname;

export type Page =
  '' | 'costs' | 'explore' | 'compare' | 'diff' | 'regression' | 'request' | 'label-explorer' | 'adhoc' | 'status';

export interface PageLocation {
  page: Page;
  params: URLSearchParams;
}

type Changes = Record<string, string | readonly string[] | undefined | null>;

/** Addresses of Pyroscope's UI, which people have in runbooks and dashboards. */
const OLD: Record<string, Page> = {
  comparison: 'compare',
  'comparison-diff': 'diff',
  'tag-explorer': 'label-explorer',
};

export function read(url: URL): PageLocation {
  const path = url.pathname.startsWith(base) ? url.pathname.slice(base.length) : url.pathname.replace(/^\//, '');
  const page = (OLD[path] ?? path) as Page;
  if (page === '' && url.searchParams.has('costs')) return { page: 'costs', params: url.searchParams };
  // Pyroscope's single view lies at its root.
  return { page: page === '' && url.searchParams.has('query') ? 'explore' : page, params: url.searchParams };
}

export const location = signal(read(new URL(window.location.href)));

window.addEventListener('popstate', () => {
  location.value = read(new URL(window.location.href));
});

/** Changes of a set of parameters; empty values are left out of the address. */
export function changed(params: URLSearchParams, changes: Changes): URLSearchParams {
  const next = new URLSearchParams(params);
  for (const [name, value] of Object.entries(changes)) {
    next.delete(name);
    for (const one of Array.isArray(value) ? value : [value]) if (one) next.append(name, one);
  }
  return next;
}

export function href(page: Page, params: URLSearchParams | Changes = {}): string {
  const all = params instanceof URLSearchParams ? params : changed(new URLSearchParams(), params);
  // Costs is a view of the first page.
  if (page === 'costs') return href('', changed(all, { costs: all.get('costs') || 'function' }));
  const text = all.toString();
  return `${base}${page}${text ? `?${text}` : ''}`;
}

export function go(address: string, how: 'push' | 'replace' = 'push') {
  const url = new URL(address, window.location.href);
  if (url.href === window.location.href) return;
  if (how === 'push') window.history.pushState(null, '', url);
  else window.history.replaceState(window.history.state, '', url);
  const from = location.value.page;
  location.value = read(url);
  if (location.value.page !== from) window.scrollTo(0, 0);
}

/** Changes parameters of the page shown. `replace` is for what changes with each key pressed. */
export function set(changes: Changes, how: 'push' | 'replace' = 'push') {
  go(href(location.value.page, changed(location.value.params, changes)), how);
}

/** Lets links within the UI change the page without loading it again. */
export function interceptLinks() {
  document.addEventListener('click', (event) => {
    if (event.defaultPrevented || event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey) return;
    const link = event.target instanceof Element ? event.target.closest('a') : null;
    if (!link || link.target || link.hasAttribute('download') || !link.dataset.page) return;
    event.preventDefault();
    go(link.href);
  });
}
