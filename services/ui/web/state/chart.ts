import type { Point, Series } from '../api/quantities';
import { isRequest, narrowsStacks, type QuantityOptions, type Selection } from '../api/querier';
import type { ProfileType } from '../query/profile-type';
import type { Range } from '../query/time';
import { querier } from './session';

export interface Line extends Series {
  /** The name in the legend. */
  name: string;
}

/** Lines with what they answer, so that an old answer is never drawn on the scale of a new question. */
export interface Chart {
  lines: Line[];
  /** The values of the label that have no line, together. */
  rest?: Line | undefined;
  /** The steps that have annotations. */
  annotated: Point[];
  type: ProfileType;
  range: Range;
  /** The label that tells the lines apart; empty if there is one for all. */
  group: string;
  /** Values are parts of a total, from 0 to 1, instead of rates or levels. */
  shares?: boolean;
  /** The history of a function comes from summaries. */
  isEstimate?: boolean | undefined;
}

export interface SelectionChart extends Chart {
  total: Line;
  /** The number of values of the label, with a line or not. */
  values: number;
}

export function countOf(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

export async function loadChart(
  selection: Selection,
  options: Omit<QuantityOptions, 'step'> & { group?: string },
  signal: AbortSignal,
): Promise<SelectionChart> {
  const [{ range }, { group = '' }] = [selection, options];
  const answer = await querier.quantities(selection, { ...options, step: range.step }, signal);
  // With a filter of stacks or requests, the server also lists values that have no samples.
  const used = (all: Series[]) => all.filter(({ summary }) => summary.mean !== 0);
  const { type } = answer;
  const groups = used(answer.groups);
  const rest = answer.rest?.summary.mean ? answer.rest : undefined;
  let totalGroups = rest ? answer.totalGroups : groups.length;
  if (rest && (narrowsStacks(selection) || isRequest(selection))) {
    totalGroups = used((await querier.quantities(selection, { group }, signal)).groups).length;
  }
  const total = { ...answer.total, name: 'total' };
  return {
    lines: group ? groups.map((one) => ({ ...one, name: one.labels[group] ?? `without ${group}` })) : [total],
    rest: rest && { ...rest, name: countOf(totalGroups - groups.length, 'other value') },
    annotated: total.points.filter(({ annotations }) => annotations.length > 0),
    total,
    values: totalGroups,
    isEstimate: answer.isEstimate,
    type,
    range,
    group,
  };
}

/** A line of all instances together as that of one. */
export function perInstance(line: Line): Line {
  return withValues(line, ({ value, instances }) => value / (instances || 1));
}

export function withValues(line: Line, value: (point: Point) => number): Line {
  const points = line.points.map((point) => ({ ...point, value: value(point) }));
  return { ...line, points, summary: { ...line.summary, highest: Math.max(0, ...points.map((one) => one.value)) } };
}
