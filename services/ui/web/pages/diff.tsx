import { CommitsLink } from '../components/commits-link';
import { ComparisonControls } from '../components/comparison-controls';
import { DifferenceCard, useDifference } from '../components/difference-card';
import { useLabelNames } from '../components/filters';
import { FunctionChangeCard } from '../components/function-change';
import { LinesCard } from '../components/line-costs';
import { OwnStacksOnly } from '../components/own-stacks';
import { href, location } from '../state/location';
import { useOwnStacks } from '../state/own-stacks';
import { carriedParams, writeQuery } from '../state/selection';
import { useServices } from '../state/services';
import { overTimeAddress, readSides, selectionOfSide } from '../state/sides';
import { useType } from '../state/type';

/** Compares a selection with a baseline: which functions grew, and where they are called. */
export function Difference() {
  const { params } = location.value;
  const sides = readSides();
  const { choice, span } = sides.right;
  const services = useServices(sides.right.resolved.range);
  const meant = useType(choice, services.data, sides.right.resolved.range, sides.left);
  const { type } = meant;
  const typeId = type.id;
  const asked = [selectionOfSide(sides.left, type), selectionOfSide(sides.right, type)];
  const ownStacks = useOwnStacks(asked);
  const [before, after] = asked.map(ownStacks.apply);
  const answer = useDifference(before, after, typeId);
  const labels = useLabelNames({ selector: after?.selector ?? '', range: after?.range });
  const overTime = (name: string) => overTimeAddress(sides, typeId, name, labels.data ?? []);
  const fn = params.get('fn');
  const alone = { ...carriedParams(), ...span, query: writeQuery({ ...choice, type: typeId }), fn };
  return (
    <>
      <ComparisonControls
        sides={sides}
        services={services}
        meant={meant}
        selections={{ left: before, right: after }}
        summaries={answer.stale ? {} : { left: answer.data?.comparison.left, right: answer.data?.comparison.right }}
      />
      <OwnStacksOnly of={ownStacks} />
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
        <DifferenceCard answer={answer} service={choice.service} overTime={overTime} />
      )}
    </>
  );
}
