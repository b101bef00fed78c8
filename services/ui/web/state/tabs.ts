/** The tabs of a service. Each has an address of its own, which was that of a page in earlier releases. */

import { changed, go, href, location, type Page, set } from './location';
import { hasSidePanel, look } from './look';
import { AUTO } from './picked-sides';
import { namesOfFiles, OF_TWO_FILES } from './two-files';

export const TABS = {
  graph: 'Flame graph',
  tree: 'Call tree',
  table: 'Functions',
  compare: 'Compare',
  endpoints: 'Endpoints',
  labels: 'Labels',
} as const;
export type Tab = keyof typeof TABS;

const PAGES: Record<Tab, Page> = {
  graph: 'explore',
  tree: 'explore',
  table: 'explore',
  compare: 'diff',
  endpoints: 'request',
  labels: 'label-explorer',
};

/** A file has nothing to compare, and most runs have no endpoints. An address can still name such a tab. */
export function tabsOfRun(current: Tab, isFile: boolean, labels: readonly string[]): Tab[] {
  const isEmpty = (tab: Tab) => (tab === 'compare' && isFile) || (tab === 'endpoints' && !labels.includes('span_name'));
  return (Object.keys(TABS) as Tab[]).filter((tab) => tab === current || !isEmpty(tab));
}

/** The tab of a page that shows stacks. */
export function tabOfView(): Tab {
  const { view } = look();
  return view === 'both' ? 'graph' : view;
}

/** `undefined` on the other pages. */
export function currentTab(): Tab | undefined {
  const { page, params } = location.value;
  if (page === 'explore') return tabOfView();
  if (page === 'diff' || page === 'compare') return 'compare';
  if (page === 'request') return params.get('id') ? undefined : 'endpoints';
  return page === 'label-explorer' ? 'labels' : undefined;
}

/** The function that fills the page in place of the stacks, as links to a function ask. */
export function enlargedFunction(): string | null {
  const { page, params } = location.value;
  return page === 'explore' && !params.has('panel') ? params.get('fn') : null;
}

/** Shows the details of a function: beside the stacks of a service, unless a function fills the page already. */
export function openFunction(fn: string | null, how: 'push' | 'replace' = 'push') {
  const isBeside = fn !== null && location.value.page === 'explore' && enlargedFunction() === null;
  set({ fn, panel: isBeside ? '1' : null }, how);
}

const KEPT = [
  'from',
  'until',
  'tenant',
  'utc',
  'refresh',
  'widen',
  'keep',
  'hide',
  'stacks',
  'span',
  'trace',
  'group',
  'chart',
];

/** The address of a tab for the selection that is shown. */
export function tabAddress(tab: Tab): string {
  const { page, params } = location.value;
  const view = tab === 'tree' || tab === 'table' ? tab : null;
  // The three views of the stacks share their search, their zoom and their side panel.
  if (hasSidePanel() && PAGES[tab] === 'explore')
    return href(page, changed(params, { view, sort: null, ...(enlargedFunction() !== null && { fn: null }) }));
  if (tab === currentTab() && tab === 'compare') return href(page, changed(params, { fn: null }));
  const kept = namesOfFiles(params) ? [...KEPT, ...OF_TWO_FILES] : KEPT;
  return href(PAGES[tab], {
    query: params.get('query') || params.get('rightQuery'),
    against: tab === 'compare' ? AUTO : null,
    ...Object.fromEntries(kept.map((name) => [name, params.getAll(name)])),
    view,
  });
}

/** Shows the stacks of one profile, also from a tab that has no stacks. */
export function openProfile(profile: string) {
  if (location.value.page === 'explore') set({ profile, focus: null });
  else go(href('explore', changed(location.value.params, { profile, sort: null })));
}
