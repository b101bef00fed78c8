/** Loads what stands beside the cost of a service. A page does not wait for it, and leaves it out if it fails. */

import type { DeployMark } from '../api/answers';
import { fallBackTo } from '../api/client';
import { fields, string } from '../api/decode';
import type { Outlier, Series } from '../api/quantities';
import { narrowsStacks, type Selection } from '../api/querier';
import { escaped } from '../flame/search';
import { DEFAULT_VERSION_LABELS, INSTANCE_LABELS, LONG_RANGE_MS, MAX_INSTANCES } from '../query/constants';
import { changedServices, POD_LABELS, type Version, versionOf } from '../query/glance';
import { HOUR, MINUTE } from '../query/time';
import { type Loaded, useLoad } from './load';
import { readQuery, withLabel, writeQuery } from './selection';
import { client, querier, regressions, severalTenants, tenant } from './session';
import { now } from './time';

/** The search for outliers reads a row of each profile, so it takes only the end of such a range. The tab Labels takes all. */
const RECENT = 3 * HOUR;
const RECENT_STEP = 2 * MINUTE;
/** The deploys of each service cost the server a query, so only so many services show theirs. */
const MOST_DEPLOYED = 20;

export const instanceLabel = (labels: readonly string[]) => INSTANCE_LABELS.find((name) => labels.includes(name));

async function versionLabels(signal: AbortSignal): Promise<string[]> {
  // A query over several tenants has no limits of its own.
  if (severalTenants.value.length > 0) return DEFAULT_VERSION_LABELS;
  return string(fields(await client.json('api/v1/tenant_limits', signal)).version_labels)
    .split(',')
    .map((one) => one.trim())
    .filter(Boolean);
}

/** The server decides which version a deploy has replaced. If it fails, the versions have no deploys. */
async function deploysOf(
  services: string[],
  selection: Selection | undefined,
  signal: AbortSignal,
): Promise<DeployMark[]> {
  if (!selection || services.length === 0) return [];
  const names = services.slice(0, MOST_DEPLOYED).map(escaped).join('|');
  const query = writeQuery(withLabel(readQuery(selection.selector), 'service_name', '=~', names));
  return regressions.deploys(query, selection.range, signal).catch(fallBackTo([]));
}

/** The versions of the services of some selections, which differ only in their types. */
export function useVersions(selections: readonly Selection[]): Loaded<ReadonlyMap<string, Version | undefined>> {
  const ask = async (signal: AbortSignal) => {
    const labels = await versionLabels(signal);
    const group = ['service_name', ...labels, ...POD_LABELS];
    const answers = await Promise.all(selections.map((one) => querier.quantities(one, { group }, signal)));
    const byService = new Map<string, Series[]>();
    for (const one of answers.flatMap(({ groups }) => groups)) {
      const service = one.labels.service_name ?? '';
      byService.set(service, [...(byService.get(service) ?? []), one]);
    }
    const deploys = await deploysOf(changedServices(byService, labels), selections[0], signal);
    signal.throwIfAborted();
    const own = (service: string) => deploys.filter((one) => one.service === service);
    return new Map([...byService].map(([service, series]) => [service, versionOf(series, labels, own(service))]));
  };
  const subject = `${tenant.value} ${selections.map(({ selector }) => selector)}`;
  return useLoad(selections.length > 0 ? JSON.stringify(selections) : undefined, ask, subject, { priority: 'side' });
}

/** The first of the tenant's version labels that is among `labels`. */
export function useVersionLabel(labels: readonly string[]): string | undefined {
  const { data } = useLoad('version labels', versionLabels, tenant.value, { timeless: true, priority: 'side' });
  return data?.find((name) => labels.includes(name));
}

/** The versions in a selection, if one of `labels` names them. Unlike `useVersions`, this reads no profiles. */
export function useVersionNames({ selector, range }: Selection, labels: readonly string[]): string[] {
  const label = useVersionLabel(labels);
  const { data = [] } = useLoad(
    label && `${range.start} ${range.end}`,
    (signal) => querier.labelValues(label ?? '', selector, range, signal),
    `${tenant.value} ${label} ${selector}`,
    { priority: 'side' },
  );
  return data;
}

const outlierStep = ({ range }: Selection) => 2 * range.step;

const hasInstances = (selection: Selection) => Boolean(selection.values) && !narrowsStacks(selection);

/** Whether summaries can give the weights of the graph, so that it reads no row of a single profile. */
function isSummarised({ selector, range }: Selection): boolean {
  return range.end - range.start >= LONG_RANGE_MS && readQuery(selector).matchers.length === 0;
}

/** Asks a graph for its outliers, if it reads its instances anyway for its weights. */
export function instancesWithGraph(selection: Selection) {
  if (!hasInstances(selection) || isSummarised(selection)) return undefined;
  const step = outlierStep(selection) / 1000;
  return { groupBy: INSTANCE_LABELS, step, limit: MAX_INSTANCES, outliers: true } as const;
}

/** The outliers of a selection. They are those of its graph, unless that has come without its instances. */
export function useGraphOutliers(selection: Selection, labels: readonly string[], ofGraph: readonly Outlier[]) {
  const asks = hasInstances(selection) && isSummarised(selection);
  // A range on a long grid can end in the future.
  const end = Math.min(selection.range.end, Math.ceil(now.value / RECENT_STEP) * RECENT_STEP);
  const range = { ...selection.range, start: end - RECENT, end, step: RECENT_STEP };
  const asked = useOutliers({ ...selection, range }, asks ? labels : []);
  return asks ? asked : ofGraph;
}

/** The outliers of a selection, if one of `labels` names its instances. */
export function useOutliers(selection: Selection, labels: readonly string[]): Outlier[] {
  const group = instanceLabel(labels);
  const options = { group: group ?? '', step: outlierStep(selection), limit: MAX_INSTANCES, outliers: true };
  const { data = [] } = useLoad(
    group && JSON.stringify(selection),
    async (signal) => (await querier.quantities(selection, options, signal)).outliers,
    `${tenant.value} ${group} ${selection.type}${selection.selector}`,
  );
  return data;
}
