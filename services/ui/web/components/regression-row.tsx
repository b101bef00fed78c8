import { describePlace } from '../api/place';
import { ALL_FUNCTIONS, ownFunction, type Regression } from '../api/regressions';
import { shortName } from '../flame/names';
import { shortTypeOf } from '../query/profile-type';
import { formatMoment, type Period } from '../query/time';
import { columnUnit, formatChange, formatShare, formatSides, formatValue } from '../query/units';
import { countOf } from '../state/chart';
import { regressionAddress } from '../state/regressions';
import { utc } from '../state/session';
import { FunctionName } from './function-name';

/** The costs of one measure among the `listed` regressions have one unit. */
export function formatCost({ cost, unit }: Regression, listed: readonly Regression[] = []): string {
  const costs = listed
    .filter((one) => one.unit.kind === unit.kind && one.unit.rate === unit.rate)
    .map((one) => one.cost);
  return `+${formatValue(cost, costs.length > 1 ? columnUnit(unit, costs) : unit)}`;
}

/** The service, and its workload unless the name has it. */
export function subjectOf({ service, workload }: Regression): string {
  return service.endsWith(workload) ? service : `${service} (${workload})`;
}

export function formatAffected({ instances: { affected, total } }: Regression): string {
  return `${affected.toLocaleString('en')} of ${countOf(total, 'instance')}`;
}

export function describeCause({ kind, version, previousVersion, growthPerHour, unit }: Regression): string {
  if (kind === 'deploy') return previousVersion ? `${previousVersion} → ${version}` : version;
  return kind === 'growth' ? `grows by ${formatValue(growthPerHour, unit)}/h per instance` : 'without a deploy';
}

/** A JVM reports the locks of `java.util.concurrent` in its block profile. */
export function describeWaiting({ type }: Regression): string {
  const isLock = shortTypeOf(type) === 'mutex' || type.storedId.endsWith(':block:count');
  return isLock ? 'waits longer for a lock' : 'waits longer';
}

const nameOfWork = (work: string) => (work === 'compilation' ? 'JIT compilation' : work.replaceAll('-', ' '));

/** The notes of a finding: its effects on the runtime, or a doubt. */
export function notesOf({ function: name, runtimeWork, allocations, effects, unit }: Regression): string[] {
  const work = nameOfWork(runtimeWork);
  return [
    name === ALL_FUNCTIONS ? 'may also have more load' : '',
    allocations ? `adds ${formatShare(allocations, 1)} to the allocations, so that ${work} costs more` : work,
    ...effects.map((effect) => `${nameOfWork(effect.work)} +${formatValue(effect.cost, unit)}`),
  ].filter(Boolean);
}

export function formatSlowdown({ before, after }: Regression): string {
  return `${formatChange(before.share, after.share)} per instance`;
}

function describeSize(regression: Regression): string {
  const { type, before, after, waiting, unit } = regression;
  // One lock often has all of the waiting on both sides, so its shares say nothing.
  if (waiting) return `${formatSides(waiting.before, waiting.after, unit)} waiting`;
  if (regression.function === ALL_FUNCTIONS) return formatSlowdown(regression);
  return `${formatShare(before.share, 1)} → ${formatShare(after.share, 1)} of ${type.title}`;
}

interface Props {
  /** All regressions of the list. */
  listed: readonly Regression[];
  regression: Regression;
  /** The cause above it in the same entry. */
  above: Regression | undefined;
  /** The range of the analysis that found it. */
  period: Period | undefined;
}

/** One cause. It does not repeat the service and the deploy of the cause above. */
export function RegressionRow({ regression, listed, above, period }: Props) {
  const { waiting, since, state } = regression;
  const cause = describeCause(regression);
  const notes = [
    ...(waiting ? [describeWaiting(regression)] : []),
    ...describePlace(regression.function, regression, shortName),
    ...notesOf(regression),
    ...(regression.isNotice ? ['a notice'] : []),
  ];
  return (
    <a class="regression-row" href={regressionAddress(regression, period)} data-page>
      <span>
        <b class={above && 'visually-hidden'}>{subjectOf(regression) || 'without a name'}</b>{' '}
        {(!above || describeCause(above) !== cause) && <span class="quiet">{cause}</span>}
      </span>
      <span class="regression-function">
        <FunctionName name={ownFunction(regression)} /> <span class="quiet">{describeSize(regression)}</span>
      </span>
      <span class="quiet">
        <span>since {formatMoment(since, utc.value, false)}</span> <span>{formatAffected(regression)}</span>
      </span>
      <span class="regression-cost">
        <b class={state === 'open' ? 'grew' : 'quiet'}>{formatCost(regression, listed)}</b>{' '}
        {state !== 'open' && <span class="quiet">{state}</span>}
      </span>
      {notes.length > 0 && <span class="regression-notes quiet">{notes.join(' · ')}</span>}
    </a>
  );
}
