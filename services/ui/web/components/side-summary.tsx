import { isIncomplete, type Summary } from '../api/quantities';
import type { ProfileType } from '../query/profile-type';
import { formatRate, formatShare } from '../query/units';
import { countOf } from '../state/chart';

/** A mean number of instances: `1 instance`, `2.5 instances`, `120 instances`. */
export function formatInstances(instances: number): string {
  return countOf(Number(instances.toFixed(instances < 10 ? 1 : 0)), 'instance');
}

/** `2 → 4 instances` */
export function formatScaling(before: number, after: number): string {
  return `${formatInstances(before).split(' ')[0]} → ${formatInstances(after)}`;
}

/** The text after a mean: the cost for each instance if there are several, and the coverage if it is low. */
export function details(summary: Summary, type: ProfileType, coverage = isIncomplete(summary)): string {
  const instances = formatInstances(summary.instances);
  const each =
    instances === formatInstances(1)
      ? ''
      : ` · ${instances}, ${formatRate(summary.perInstance, type, summary.isEstimate)} each`;
  return coverage ? `${each} · data for ${formatShare(summary.coverage, 1)} of the range` : each;
}

/** The mean of one side of a comparison. */
export function SideSummary({ summary, type }: { summary: Summary; type: ProfileType }) {
  if (summary.coverage === 0) return <span class="side-amount quiet">no profiles</span>;
  return (
    <span class="side-amount">
      <b>{formatRate(summary.mean, type, summary.isEstimate)}</b>
      <span class="quiet">{details(summary, type)}</span>
    </span>
  );
}

/** Notes a side that has data for a part of its range only. Idle time counts as data. */
export function Incomplete({ title, summary }: { title: string; summary: Summary }) {
  if (!isIncomplete(summary)) return null;
  return (
    <span class="incomplete" title="Means are taken over the time in which it ran.">
      {title} is incomplete: data for {formatShare(summary.coverage, 1)} of its range
    </span>
  );
}
