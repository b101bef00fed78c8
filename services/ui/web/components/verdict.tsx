/** The head of a comparison. The server chooses its figures and its words, and this file only formats them. */

import type { ComponentChildren } from 'preact';
import type { ComparisonCaveat, ComparisonFigure } from '../api/answers';
import { type Amounts, amountsOfEach, basisOf, type Comparison, nameAmong, unitOfSides } from '../api/comparison';
import { callsOf } from '../api/place';
import { columnUnit, formatChange, formatDifference, formatSides, NO_DIFFERENCE, type Unit } from '../query/units';
import { Estimate } from './estimate';
import { Marks } from './marks';
import { formatInstances, formatScaling } from './side-summary';
import { Traffic } from './traffic';

/** One unit for an instance or a run and for its parts, so that they add up as they are written. */
function unitOfParts(comparison: Comparison): Unit {
  const { breakdown } = comparison;
  const parts = breakdown ? [breakdown.rest, ...breakdown.causes] : [];
  const amounts = [amountsOfEach(comparison), ...parts].flatMap(({ before, after }) => [before, after]);
  return columnUnit(unitOfSides(comparison), amounts);
}

/** `4 instances`, or `2 → 4 instances`. */
function instancesOf({ left, right }: Comparison): string {
  const after = formatInstances(right.instances);
  return formatInstances(left.instances) === after ? after : formatScaling(left.instances, right.instances);
}

function formatFigure({ basis, before, after }: ComparisonFigure, comparison: Comparison): string {
  if (basis !== 'total') return `${formatSides(before, after, unitOfParts(comparison))} ${basisOf(comparison)}`;
  return `${formatSides(before, after, unitOfSides(comparison))} in total, ${instancesOf(comparison)}`;
}

/** `site.index → strings.Map` */
function titleOfCause(comparison: Comparison, name: string): string {
  const calls = callsOf(comparison.rows.find((row) => row.name === name) ?? { name });
  return calls.map(nameAmong(comparison)).join(' → ');
}

/** The first cause, the other causes and the rest. They add up to the change of an instance or a run. */
function formatParts(comparison: Comparison): string {
  const { breakdown, answer } = comparison;
  if (!breakdown) return '';
  const unit = unitOfParts(comparison);
  const part = (title: string, all: readonly Amounts[]) => {
    const sum = (side: keyof Amounts) => all.reduce((total, one) => total + one[side], 0);
    return `${title} ${formatDifference(sum('before'), sum('after'), unit)}`;
  };
  const [first, ...others] = breakdown.causes;
  const more = [...others, ...(breakdown.otherCauses ? [breakdown.otherCauses] : [])];
  const second = more.length === 1 && others[0] ? titleOfCause(comparison, others[0].name) : 'other causes';
  const rest = answer.rest && part(answer.rest.title, [breakdown.rest]);
  return [
    ...(first ? [part(titleOfCause(comparison, first.name), [first])] : []),
    ...(more.length > 0 ? [part(second, more)] : []),
    ...(rest && !rest.endsWith(NO_DIFFERENCE) ? [rest] : []),
  ].join('; ');
}

/** The head has no room for the limits that each comparison has. */
function Caveat({ kind, text }: ComparisonCaveat) {
  if (kind === 'method') return null;
  return <span class={kind === 'truncated' ? 'warning' : 'incomplete'}>{text}</span>;
}

interface Props {
  comparison: Comparison;
  growthLink: string;
  /** The findings of these sides. Their sizes are measured over other times. */
  findings?: ComponentChildren;
}

export function Verdict({ comparison, growthLink, findings }: Props) {
  const { type, left, right, answer } = comparison;
  const { lead, second, traffic, doubts = [], caveats = [] } = answer;
  if (!lead) return null;
  const parts = formatParts(comparison);
  // The total of one instance would repeat its cost.
  const hasSecond = second && instancesOf(comparison) !== formatInstances(1);
  return (
    <header class="card-head verdict">
      {traffic && (
        <span class="traffic">
          <Traffic lines={traffic} />
        </span>
      )}
      <h2 class={answer.tone}>{formatChange(lead.before, lead.after)}</h2>
      <span class="leading">
        {findings && 'over the times that are shown: '}
        {formatFigure(lead, comparison)}
      </span>
      {(left.isEstimate || right.isEstimate) && <Estimate />}
      {hasSecond && <span class="quiet">{formatFigure(second, comparison)}</span>}
      <span>
        <span class="conclusion">{answer.conclusion}</span>
        {parts && ': '}
        <span class="mean">{parts}</span>
      </span>
      {findings}
      {!type.cumulative && lead.after > lead.before && (
        <a href={growthLink} data-page>
          Does it keep growing?
        </a>
      )}
      <Marks of={[left, right]} />
      {doubts.map((doubt) => (
        <span key={doubt} class="incomplete">
          {doubt}
        </span>
      ))}
      {caveats.map((caveat) => (
        <Caveat key={caveat.text} {...caveat} />
      ))}
    </header>
  );
}
