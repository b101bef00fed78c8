/** Picks the sides with which Compare opens: the last deploy, else the last two runs, else the two halves of the data. */

import { fallBackTo } from '../api/client';
import type { Selection } from '../api/querier';
import { RECORDER_SCOPE, SCOPE_LABELS } from '../query/constants';
import { lastDeploy } from '../query/glance';
import { lastTwoRuns, runsOf } from '../query/runs';
import { DAY, MINUTE, type Period } from '../query/time';
import { withinDeployment } from './deployment';
import { useLoad } from './load';
import { location, set } from './location';
import { AUTO, type Picked } from './picked-sides';
import { readQuery, withLabel, writeQuery } from './selection';
import { querier, regressions, tenant } from './session';
import { SAME } from './sides';

/** Runs are looked for in so many steps of the data. */
const STEPS = 1000;
/** With data for more of the range, a gap is an outage of a service. */
const MOST_SHARE_OF_RUNS = 0.5;
/** More stretches of work are the requests of a service that is mostly idle. */
const MOST_RUNS = 30;

type Changes = Record<string, string | null>;

/** The query and the range of the address stay as they are, so that the other tabs keep them. */
function ofPeriods(picked: Picked, left: Period, right: Period): Changes {
  return {
    picked,
    leftFrom: String(left.start),
    leftUntil: String(left.end),
    rightFrom: String(right.start),
    rightUntil: String(right.end),
  };
}

async function ofDeploy({ type, selector, range }: Selection, signal: AbortSignal): Promise<Changes | undefined> {
  const choice = readQuery(type + selector);
  if (!choice.service) return undefined;
  // Without the deploys, the runs or the halves can still be compared.
  const deploy = lastDeploy(await regressions.deploys(type + selector, range, signal).catch(fallBackTo([])));
  if (!deploy?.previousVersion || deploy.timeMs <= range.start) return undefined;
  // The sides of a deploy would replace the user's filter on the version.
  if (choice.matchers.some(({ name }) => name === deploy.versionLabel)) return undefined;
  const within = withinDeployment(choice, deploy.deployment);
  const of = (version: string) => writeQuery(withLabel(within, deploy.versionLabel, '=', version));
  return { picked: 'deploy', against: SAME, leftQuery: of(deploy.previousVersion), rightQuery: of(deploy.version) };
}

async function isRecorded({ selector, range }: Selection, signal: AbortSignal): Promise<boolean> {
  const senders = await querier.labelSets(SCOPE_LABELS, range, [selector], signal);
  return senders.some((labels) => Object.values(labels).includes(RECORDER_SCOPE));
}

/** `data` is the time from the first profile to the last. */
async function findRuns(selection: Selection, data: Period, signal: AbortSignal): Promise<Period[]> {
  const length = data.end - data.start;
  // Steps of whole minutes let summaries answer a long range.
  const unit = length > DAY ? MINUTE : 1000;
  const step = Math.ceil(length / STEPS / unit) * unit;
  const range = { start: Math.floor(data.start / unit) * unit, end: Math.ceil(data.end / unit) * unit, step };
  const [{ total }, recorded] = await Promise.all([
    querier.quantities({ ...selection, range }, { step }, signal),
    isRecorded(selection, signal),
  ]);
  // The server takes a short gap for idle time. That is right for a service, but a recorded command has ended.
  const times = total.points.filter(({ value }) => value > 0 || !recorded).map(({ time }) => time);
  const { start, end } = selection.range;
  const runs = times.length * step < MOST_SHARE_OF_RUNS * (end - start) ? runsOf(times, step) : [];
  return runs.length <= MOST_RUNS ? runs.map((run) => ({ ...run, end: Math.min(run.end, data.end) })) : [];
}

async function ofData(selection: Selection, signal: AbortSignal): Promise<Changes> {
  const { firstTime: start, lastTime: end } = (await querier.quantities(selection, {}, signal)).total.summary;
  if (end <= start) return {};
  const runs = lastTwoRuns(await findRuns(selection, { start, end }, signal), selection.range);
  if (runs) return ofPeriods('runs', runs.left, runs.right);
  const middle = Math.round((start + end) / 2);
  return ofPeriods('halves', { start, end: middle }, { start: middle, end });
}

/** Writes the sides for `selection` into the address. Asks nothing without one. */
export function useDefaultSides(selection: Selection | undefined) {
  return useLoad(selection && `${tenant.value} ${JSON.stringify(selection)}`, async (signal) => {
    if (!selection) return;
    const changes = (await ofDeploy(selection, signal)) ?? (await ofData(selection, signal));
    if (!signal.aborted && location.value.params.get('against') === AUTO) set({ against: null, ...changes }, 'replace');
  });
}
