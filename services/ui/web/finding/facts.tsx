/** The figures behind a finding. */

import type { Regression } from '../api/regressions';
import { Facts } from '../components/facts';
import { FunctionLink } from '../components/function-name';
import { ALL_FUNCTIONS } from '../query/constants';
import { formatInstant } from '../query/time';
import { formatChange, formatShare, formatSides, formatValue } from '../query/units';
import { countOf } from '../state/chart';
import { utc } from '../state/session';
import { isOpenRegression } from './words';

function describeOnset({ kind, version = '', previousVersion, isRestart, growthPerHour, unit }: Regression): string {
  if (isRestart) return 'a restart of all instances, without a new version';
  if (kind === 'deploy') return previousVersion ? `${previousVersion} → ${version}` : version;
  if (kind !== 'growth') return 'without a deploy';
  return growthPerHour === undefined ? 'keeps growing' : `grows by ${formatValue(growthPerHour, unit)}/h per instance`;
}

function describeAffected({ instances: { affected, total }, instanceNames = [] }: Regression): string {
  const count = `${affected.toLocaleString('en')} of ${countOf(total, 'instance')}`;
  return instanceNames.length > 0 ? `${count}: ${instanceNames.join(', ')}` : count;
}

function describeLabels({ alertLabels = {} }: Regression): string {
  return Object.entries(alertLabels)
    .map(([name, value]) => `${name}=${value}`)
    .join(', ');
}

const nameOfWork = (work: string) => (work === 'compilation' ? 'JIT compilation' : work.replaceAll('-', ' '));

/** The effects of a finding on the runtime. */
function notesOf({ runtimeWork, allocations, effects = [], unit }: Regression): string[] {
  const work = runtimeWork ? nameOfWork(runtimeWork) : '';
  return [
    allocations ? `adds ${formatShare(allocations, 1)} to the allocations, so that ${work} costs more` : work,
    ...effects.map((effect) => `${nameOfWork(effect.work)} +${formatValue(effect.cost, unit)}`),
  ].filter(Boolean);
}

function describeState({ state, endedMs }: Regression): string {
  return state === 'resolved' && endedMs ? `resolved ${formatInstant(endedMs, utc.value)}` : state;
}

function sizeOf(regression: Regression): [title: string, text: string] {
  const { before, after, waiting, unit } = regression;
  if (waiting) return ['Waiting', formatSides(waiting.before, waiting.after, unit)];
  if (regression.function === ALL_FUNCTIONS)
    return ['Increase', `${formatChange(before.share, after.share)} per instance`];
  return [
    'Share of the service',
    `${formatShare(before.share, 1)} → ${formatShare(after.share, 1)} ± ${formatShare(after.error, 1)}`,
  ];
}

export function RegressionFacts({ regression }: { regression: Regression }) {
  const { type, kind, sinceMs, caller, endpoint, waiting, cost, unit, isNotice } = regression;
  const noticeReason = regression.noticeReason ?? 'this is a notice';
  const everywhere = regression.function === ALL_FUNCTIONS;
  const notes = notesOf(regression).join(' · ');
  const where = describeLabels(regression);
  const call = regression.call || (caller && regression.function);
  return (
    <section class="card regression-facts" aria-label="Facts">
      <Facts
        of={[
          ['Cost of all instances', `+${formatValue(cost, unit)}`],
          [
            'State',
            <span key="state" class={isOpenRegression(regression) ? 'grew' : ''}>
              {describeState(regression)}
            </span>,
          ],
          sizeOf(regression),
          [kind === 'deploy' ? 'Deploy' : 'Change', describeOnset(regression)],
          ...(where ? [['Deployment', where] as const] : []),
          ['Affected', describeAffected(regression)],
          ['Since', formatInstant(sinceMs, utc.value)],
          ['Profile', type.title],
          ...(isNotice ? [['Alert', `none, because ${noticeReason}`] as const] : []),
          ...(call ? [['Calls', <FunctionLink key="call" name={call} />] as const] : []),
          ...(endpoint ? [['Endpoint', endpoint] as const] : []),
          ...(notes ? [['Runtime', notes] as const] : []),
        ]}
      />
      {!everywhere && !waiting && (
        <p class="quiet">The share is that of {regression.function} with its callees. ± is the 95 % interval.</p>
      )}
    </section>
  );
}
