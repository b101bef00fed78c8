/** The figure with which a row of a list leads, and the words for the time in which it ran. */

import type { Series, SeriesSummary } from '../api/quantities';
import type { ProfileType } from './profile-type';
import { formatRate, formatValue } from './units';

/** The values of these labels are parts of a bill. Others, such as versions and pods, are compared with each other. */
export const addsUp = (label: string) => label === 'service_name' || label === 'span_name';

/** The latest value of a gauge. Otherwise the mean: over the period if the rows add up, and else while the row ran. */
export function leadOf({ latest, summary }: Series, label: string): number {
  return latest ?? (addsUp(label) ? summary.rangeMean : summary.mean);
}

/** The rows of services together: the sum of their leading figures, or of their amounts if all are short runs. */
export function formatTotal(rows: readonly Series[], type: ProfileType): string {
  const sum = (of: (row: Series) => number) => rows.reduce((total, row) => total + of(row), 0);
  const isEstimate = rows.some(({ summary }) => summary.isEstimate);
  if (rows.every(({ summary }) => summary.isShortRun)) {
    const amount = sum(({ summary }) => summary.amount);
    return formatValue(amount, { ...type.unit, isEstimate });
  }
  const lead = sum((row) => leadOf(row, 'service_name'));
  return formatRate(lead, type, isEstimate);
}

/** The name and the seconds of each unit, and the least number of them that a range must have. */
const UNITS = [
  ['days', 86_400, 4],
  ['h', 3600, 4],
  ['min', 60, 2],
] as const;

/** `10 of 60 min` */
export function formatRunningTime({
  coveredSeconds,
  rangeSeconds,
}: Pick<SeriesSummary, 'coveredSeconds' | 'rangeSeconds'>): string {
  const [name, size] = UNITS.find(([, size, least]) => rangeSeconds >= least * size) ?? ['s', 1];
  const format = (seconds: number) =>
    (seconds / size).toLocaleString('en', { maximumSignificantDigits: seconds < 100 * size ? 2 : 3 });
  return `${format(coveredSeconds)} of ${format(rangeSeconds)} ${name}`;
}
