/** The words around a finding. Its sentence and its size come from the server, and are shown as they are. */

import type { Regression, Topic } from '../api/regressions';
import { roughly } from '../query/time';

export const TOPICS: Record<Topic, string> = {
  slower: 'Slower',
  leak: 'Leak',
  lock: 'Lock',
  waiting: 'Waiting',
  allocations: 'Allocations',
};

/** The part of the service to which the change is confined, such as `only in GET /cart`. */
export function describeConfinement({ endpoint, label, instanceNames }: Regression): string[] {
  return [
    endpoint && `only in ${endpoint}`,
    label ? `only for ${label.name}=${label.value}` : '',
    instanceNames.length > 0 ? `on ${instanceNames.join(', ')}` : '',
  ].filter(Boolean);
}

export function describeAge({ state, since, ended, isGradual }: Regression, now: number): string {
  if (state === 'accepted') return 'accepted';
  if (state === 'resolved') return ended ? `ended ${roughly(now - ended)} ago` : 'ended';
  return isGradual ? `rose over ${roughly(now - since)}` : `began ${roughly(now - since)} ago`;
}
