import type { DeployMark } from '../api/answers';
import type { Selection } from '../api/querier';
import { formatMoment, type Period } from '../query/time';
import { inDeployment, withinDeployment } from '../state/deployment';
import { useLoad } from '../state/load';
import { href } from '../state/location';
import { carriedParams, readQuery, withLabel, writeQuery } from '../state/selection';
import { regressions, tenant, utc } from '../state/session';
import { SAME } from '../state/sides';

/** The deploys of a selection that names one service. They only add to a chart, so a failure leaves them out. */
export function useDeploys(selection: Selection | undefined, period: Period): DeployMark[] {
  const query = selection ? selection.type + selection.selector : '';
  const { service } = readQuery(query);
  const { data = [] } = useLoad(
    service ? `deploys ${period.start} ${period.end}` : undefined,
    (signal) => regressions.deploys(query, period, signal),
    `${tenant.value} ${query}`,
  );
  return data.filter(({ timeMs }) => timeMs >= period.start && timeMs < period.end);
}

export function describeDeploy({ version, previousVersion, deployment }: DeployMark): string {
  return `Deploy of ${version}${inDeployment(deployment)}${previousVersion ? `, after ${previousVersion}` : ''}`;
}

/** The comparison of the versions before and after a deploy, within its deployment and in a period that has both. */
export function deployAddress(selection: Selection, deploy: DeployMark, { start, end }: Period): string {
  const choice = withinDeployment(readQuery(selection.type + selection.selector), deploy.deployment);
  const { versionLabel, version, previousVersion } = deploy;
  const after = withLabel(choice, versionLabel, '=', version);
  const before = withLabel(choice, versionLabel, previousVersion ? '=' : '!=', previousVersion || version);
  const sides = { leftQuery: writeQuery(before), query: writeQuery(after), against: SAME };
  return href('diff', { ...carriedParams(), profile: null, ...sides, from: String(start), until: String(end) });
}

interface Props {
  selection: Selection;
  deploys: readonly DeployMark[];
  range: Period;
}

/** A line for each deploy. Its version has the room up to the next line, or before the line near the end of the chart. */
export function DeployMarks({ selection, deploys, range }: Props) {
  if (deploys.length === 0) return null;
  const percent = (ms: number) => `${(ms / (range.end - range.start)) * 100}%`;
  return (
    <ul class="deploys" aria-label="Deploys">
      {deploys.map((deploy, i) => {
        const { timeMs: time, version } = deploy;
        const [previous, next] = [deploys[i - 1]?.timeMs ?? range.start, deploys[i + 1]?.timeMs ?? range.end];
        const before = next === range.end && time - previous > 4 * (next - time);
        const [start, end] = before ? [(previous + time) / 2, time] : [time, next];
        return (
          <li
            key={`${time} ${version} ${deploy.deployment?.selector}`}
            class={before ? 'before' : ''}
            style={{ left: percent(start - range.start), width: percent(end - start) }}
            aria-label={`${describeDeploy(deploy)}, at ${formatMoment(time, utc.value, false)}`}
          >
            <a
              class="clip"
              href={deployAddress(selection, deploy, range)}
              data-page
              title="Compare with the version before"
            >
              {version + inDeployment(deploy.deployment)}
            </a>
          </li>
        );
      })}
    </ul>
  );
}
