/** The display options of flame graphs, kept in the address: the same for all graphs of a page. */

import { signal } from '@preact/signals';
import { isRequest, type Selection } from '../api/querier';
import { type Arrangement, changesStacks } from '../flame/arrange';
import { COLLAPSES, type Collapse } from '../flame/collapse';
import type { Order } from '../flame/layout';
import type { ProfileType } from '../query/profile-type';
import { location, set } from './location';
import { kiosk } from './time';

/** Only a page with a side panel has a `tree`. There, `both` is the graph with the functions in its side panel. */
export type View = 'graph' | 'both' | 'table' | 'tree';

export interface Look {
  view: View;
  arrangement: Arrangement;
  /** Runs of other code that lead to own code are one frame. */
  fold: boolean;
  /** The first frames of the runs that the user has opened. */
  opened: string[];
  upwards: boolean;
  colorBy: 'kind' | 'package' | 'value';
  search: string;
}

const defaultOrder = (inverted: boolean): Order => (inverted ? 'heaviest' : 'name');

const VIEWS = ['graph', 'both', 'table'] as const;

const wideScreen = window.matchMedia('(min-width: 1800px)');
const isWide = signal(wideScreen.matches);
wideScreen.addEventListener('change', ({ matches }) => {
  isWide.value = matches;
});

/** Whether the page shows the stacks of a service or of one file, which have three tabs and a side panel. */
export function hasSidePanel(): boolean {
  const { page, params } = location.value;
  return page === 'explore' || (page === 'adhoc' && params.has('id') && !params.has('with'));
}

/** The graph of a service has the full width, unless the screen has room to spare. A kiosk could not close the panel. */
export const defaultView = (): View => (hasSidePanel() && (kiosk.value || !isWide.value) ? 'graph' : 'both');

export function look(): Look {
  const { params } = location.value;
  const one = <T extends string>(name: string, allowed: readonly T[], otherwise: T): T =>
    allowed.find((value) => value === params.get(name)) ?? otherwise;
  const inverted = params.get('invert') === '1';
  return {
    view: one<View>('view', hasSidePanel() ? [...VIEWS, 'tree'] : VIEWS, defaultView()),
    arrangement: {
      inverted,
      collapse: COLLAPSES.filter((kind) => params.getAll('collapse').includes(kind)),
      order: one('order', ['name', 'heaviest'], defaultOrder(inverted)),
      own: params.get('own') === '1',
    },
    fold: params.get('fold') !== '0',
    opened: params.getAll('open'),
    upwards: params.get('shape') === 'flame',
    colorBy: one('color', ['package', 'value'], 'kind'),
    search: params.get('search') ?? '',
  };
}

export const MOST_NODES = 262_144;

/** The frames that a page asks for. Inverting and collapsing add up many small frames, so they need more of them. */
export function defaultNodes(): number {
  return Number(location.value.params.get('nodes')) || (changesStacks(look().arrangement) ? 65_536 : 8192);
}

export function loadMoreNodes() {
  set({ nodes: String(Math.min(MOST_NODES, defaultNodes() * 8)) });
}

/** The path in focus does not exist in the other tree, so the zoom ends. */
export function setInverted(inverted: boolean) {
  if (inverted !== look().arrangement.inverted) set({ invert: inverted ? '1' : null, focus: null });
}

export function toggleCollapse(kind: Collapse) {
  const { collapse } = look().arrangement;
  set({ collapse: COLLAPSES.filter((one) => collapse.includes(one) !== (one === kind)), focus: null });
}

export function toggleFold() {
  set({ fold: look().fold ? '0' : null, open: null });
}

export function toggleOwn() {
  set({ own: look().arrangement.own ? null : '1', focus: null });
}

export function setOrder(order: Order) {
  set({ order: order === defaultOrder(look().arrangement.inverted) ? null : order });
}

/** The address says that the profiles are those of one run. The server can tell that only of a short one. */
export const isNamedRun = () => location.value.params.get('run') === '1';

/** Rates are the default, except for a run. A level has no sum over time, and a request or one profile is an amount. */
export function valuesOf(selection: Selection, type: ProfileType, prefersSums = false): Selection['values'] {
  if (!type.cumulative) return 'mean';
  if (isRequest(selection)) return undefined;
  const sums = location.value.params.get('sums');
  if (selection.profiles?.length || sums === '1') return 'sum';
  if (sums === '0') return 'mean';
  return prefersSums || isNamedRun() ? 'sum' : 'auto';
}
