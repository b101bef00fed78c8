/** The display options of flame graphs, kept in the address: the same for all graphs of a page. */

import type { ColorBy } from '../flame/colors';
import { location } from './location';

export type View = 'graph' | 'both' | 'table';

export interface Look {
  view: View;
  upwards: boolean;
  colorBy: ColorBy;
  /** Differences are compared as shares of their sides, which does not depend on load. */
  relative: boolean;
  search: string;
}

export function look(defaultView: View = 'graph'): Look {
  const { params } = location.value;
  const one = <T extends string>(name: string, allowed: readonly T[], otherwise: T): T =>
    allowed.find((value) => value === params.get(name)) ?? otherwise;
  return {
    view: one('view', ['graph', 'both', 'table'], defaultView),
    upwards: params.get('shape') === 'flame',
    colorBy: one('color', ['package', 'value'], 'package'),
    relative: params.get('values') !== 'absolute',
    search: params.get('search') ?? '',
  };
}
