/** The timeline of a selection. One answer also serves the number of instances and the table of a label's values. */

import { isOfOneFunction, type Selection } from '../api/querier';
import { rangeOfHistory, rangeOfTimeline } from '../query/summary-ranges';
import { loadChart, type SelectionChart } from './chart';
import { type Loaded, useLoad } from './load';
import { tenant } from './session';
import { loadWidened } from './widened';

export const MOST_LINES = 10;
const MOST_LISTED = 300;

/** A chosen profile is a point of the timeline, which goes on showing the others. */
export function selectionOfTimeline(selection: Selection): Selection {
  const range = isOfOneFunction(selection) ? rangeOfHistory(selection.range) : rangeOfTimeline(selection.range);
  return { ...selection, range, profiles: [], values: undefined };
}

/** With `listsValues`, the answer keeps the exact range, and also has values of `group` that get no line. */
export function useTimeline(selection: Selection | undefined, group = '', listsValues = false): Loaded<SelectionChart> {
  const all = selection && (listsValues ? selection : selectionOfTimeline(selection));
  const limits = listsValues ? { limit: MOST_LISTED, pointsLimit: MOST_LINES } : { limit: MOST_LINES };
  const options = { group, ...limits, latest: true };
  return useLoad(
    all && `${JSON.stringify(all)} by ${group}`,
    (signal) => {
      if (!all || !selection) throw new Error('Nothing is selected.');
      return loadWidened(all.range, selection.range, (range) => loadChart({ ...all, range }, options, signal));
    },
    `${tenant.value} ${selection?.type} ${listsValues && group}`,
  );
}
