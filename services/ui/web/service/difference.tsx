import { CommitsLink } from '../components/commits-link';
import { DifferenceCard, useDifference } from '../components/difference-card';
import { FunctionChangeCard } from '../components/function-change';
import { LinesCard } from '../components/line-costs';
import { useFindingsOfSides } from '../state/findings-of-sides';
import { useVersionLabel } from '../state/glance';
import { href, location } from '../state/location';
import { carriedParams, writeQuery } from '../state/selection';
import { overTimeAddress } from '../state/sides';
import type { Compared } from './compare-tab';
import { ComparisonControls } from './comparison-controls';

/** Compares a selection with a baseline: which functions grew, and where they are called. */
export function Difference({ sides, type, selections, labels }: Compared & { labels: readonly string[] }) {
  const { params } = location.value;
  const { choice, span } = sides.right;
  const { left: before, right: after } = selections;
  const answer = useDifference(before, after, type.id);
  const versionLabel = useVersionLabel(labels);
  const overTime = (name: string) => overTimeAddress(sides, type.id, name, versionLabel);
  const findings = useFindingsOfSides(before, after, type);
  const fn = params.get('fn');
  const alone = { ...carriedParams(), ...span, query: writeQuery({ ...choice, type: type.id }), fn };
  return (
    <>
      <ComparisonControls
        sides={sides}
        type={type}
        selections={selections}
        summaries={answer.stale ? {} : { left: answer.data?.comparison.left, right: answer.data?.comparison.right }}
      />
      {before && after && <CommitsLink left={before} right={after} />}
      {before && after && fn !== null && (
        <FunctionChangeCard left={before} right={after} name={fn}>
          <a href={overTime(fn)} data-page>
            Over time
          </a>
          <a href={href('explore', alone)} data-page>
            All callers and callees
          </a>
        </FunctionChangeCard>
      )}
      {after && fn !== null && <LinesCard selection={after} name={fn} />}
      {before && after && fn === null && (
        <DifferenceCard answer={answer} service={choice.service} overTime={overTime} findings={findings} />
      )}
    </>
  );
}
