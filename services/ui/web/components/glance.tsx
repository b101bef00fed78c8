import type { DeployMark } from '../api/answers';
import type { Outlier } from '../api/quantities';
import { type Selection, typeFields } from '../api/querier';
import { FindingLink } from '../finding/link';
import { lastDeploy, type Version } from '../query/glance';
import { haveOneMeasure, type ProfileType } from '../query/profile-type';
import { formatChange } from '../query/units';
import { inDeployment } from '../state/deployment';
import { useGraphOutliers, useVersionNames } from '../state/glance';
import { href } from '../state/location';
import type { Finding } from '../state/regressions';
import { type Choice, carriedParams, withLabel, writeQuery } from '../state/selection';
import { SAME } from '../state/sides';
import { deployAddress } from './deploys';

/** The running versions. After a deploy in the range, they lead to the comparison with the version before. */
export function VersionLink({
  version,
  selection,
  text = '',
}: {
  version: Version;
  selection: Selection;
  text?: string;
}) {
  const { running, deploy } = version;
  if (!deploy) return <span class="clip">{running.join(', ')}</span>;
  return (
    <a
      class="clip"
      href={deployAddress(selection, deploy, selection.range)}
      data-page
      title="Before and after this deploy"
    >
      {deploy.previousVersion} → {deploy.version + inDeployment(deploy.deployment)}
      {text}
    </a>
  );
}

interface Props {
  selection: Selection;
  /** With the id of `type`. */
  choice: Choice;
  type: ProfileType;
  labels: readonly string[];
  deploys: readonly DeployMark[];
  open: readonly Finding[];
  /** Those that have come with the graph. */
  outliers: readonly Outlier[];
}

/** The version of one service, its open regressions, and an instance that stands out. */
export function Glance({ labels, selection, choice, type, deploys, open, outliers }: Props) {
  const whole = { ...typeFields(type), selector: selection.selector, range: selection.range };
  const running = useVersionNames(whole, labels);
  // The deploys are those of the whole service, also if the selection has a filter on the version.
  const isFiltered = ({ versionLabel }: DeployMark) => choice.matchers.some(({ name }) => name === versionLabel);
  const deploy = lastDeploy(deploys.filter((one) => !isFiltered(one) || running.includes(one.version)));
  const version = (deploy || running.length > 0) && { running, deploy };
  const [outlier] = useGraphOutliers(selection, labels, outliers);
  const isOfType = (finding: Finding) => haveOneMeasure(finding.type, type);
  const [first, ...more] = [...open].sort((a, b) => Number(isOfType(b)) - Number(isOfType(a)));
  const against = ({ label, name }: Outlier, op: '=' | '!=') => writeQuery(withLabel(choice, label, op, name));
  return (
    <ul class="glance" aria-label="Service at a glance">
      {first && (
        <li class="glance-finding">
          <FindingLink finding={first} />
          {more.length > 0 && (
            <a href={href('', { ...carriedParams(), find: choice.service })} data-page>
              and {more.length} more
            </a>
          )}
        </li>
      )}
      {outlier && (
        <li>
          <b class="grew">{formatChange(1, outlier.factor)}</b>{' '}
          <a
            class="clip clip-start"
            href={href('diff', {
              ...carriedParams(),
              query: against(outlier, '='),
              leftQuery: against(outlier, '!='),
              against: SAME,
              from: String(outlier.start),
              until: String(outlier.end),
            })}
            data-page
            title={`This ${outlier.label} needs more than the others. Compare them`}
          >
            <bdi>
              {outlier.label} {outlier.name}
            </bdi>
          </a>
        </li>
      )}
      {version && (
        <li>
          {!version.deploy && <span class="quiet">version </span>}
          <VersionLink version={version} selection={whole} text=": before and after" />
        </li>
      )}
    </ul>
  );
}
