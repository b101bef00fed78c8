import { type Amounts, type Comparison, unitOfSides } from '../api/comparison';
import { shortName } from '../flame/names';
import { columnUnit, formatChange, formatDifference, formatValue, NO_DIFFERENCE, type Unit } from '../query/units';
import { Estimate } from './estimate';
import { Marks } from './marks';

export interface Finding {
  text: string;
  /** The class of the text: only a cause has a colour. */
  tone: 'grew' | 'shrank' | 'quiet';
  /** The function that changed most, if any did. */
  cause?: string;
}

/** The verdict of a comparison in a few words. */
export function findingOf({ verdict, isBeyondNoise, concurrent, left, rows }: Comparison): Finding {
  if (verdict === 'no-data') return { text: left.coverage === 0 ? 'no baseline' : 'nothing to compare', tone: 'quiet' };
  if (verdict === 'unchanged') {
    if (isBeyondNoise) return { text: 'changed, but no single function explains it', tone: 'quiet' };
    return { text: rows.some(({ kind }) => kind === 'moved') ? 'code moved' : 'within usual variation', tone: 'quiet' };
  }
  if (verdict === 'changed') {
    const tone = rows[0]?.kind === 'faster' ? 'shrank' : 'grew';
    return { text: `a function ${tone}`, tone, ...(rows[0] && { cause: rows[0].name }) };
  }
  const direction = verdict === 'grew-alike' ? 'grew' : 'shrank';
  // Sides that ran at the same time had about the same load.
  return { text: `everything ${direction} alike`, tone: concurrent ? direction : 'quiet' };
}

/** The name of all stacks that no cause explains. */
export function titleOfRest({ breakdown: { rest, isLoad }, concurrent, type }: Comparison): string {
  if (!isLoad) return 'everything else';
  // Sides that ran at the same time had about the same load, and a level is no work.
  if (concurrent || !type.cumulative) return 'everything else alike';
  return rest.after > rest.before ? 'more load' : 'less load';
}

/** The parts add up to the change of the cost. */
function explain(comparison: Comparison, unit: Unit): string {
  const { verdict, concurrent, type, breakdown } = comparison;
  const [cause, ...others] = breakdown.causes;
  if (cause) {
    const part = (title: string, all: readonly Amounts[]) => {
      const sum = (side: keyof Amounts) => all.reduce((total, one) => total + one[side], 0);
      return `${title} ${formatDifference(sum('before'), sum('after'), unit)}`;
    };
    const more = [...others, ...(breakdown.otherCauses ? [breakdown.otherCauses] : [])];
    const second = more.length === 1 && others[0] ? shortName(others[0].name) : 'other causes';
    const rest = part(titleOfRest(comparison), [breakdown.rest]);
    return [
      part(shortName(cause.name), [cause]),
      ...(more.length > 0 ? [part(second, more)] : []),
      ...(rest.endsWith(NO_DIFFERENCE) ? [] : [rest]),
    ].join(', ');
  }
  const { text } = findingOf(comparison);
  if (verdict === 'unchanged') return text;
  if (concurrent) return `${text}, although both sides ran at the same time`;
  return type.cumulative ? `${text}, as with a change of load` : text;
}

/** The change of the cost for each instance, and its explanation. */
export function Verdict({ comparison }: { comparison: Comparison }) {
  const { left, right, verdict, breakdown, truncated } = comparison;
  if (verdict === 'no-data') return null;
  const { tone } = findingOf(comparison);
  const amounts = [breakdown.whole, breakdown.rest, ...breakdown.causes].flatMap(({ before, after }) => [
    before,
    after,
  ]);
  const unit = columnUnit(unitOfSides(comparison), amounts);
  const side = ({ perInstance, isEstimate }: typeof left) => formatValue(perInstance, { ...unit, isEstimate });
  // A function can grow while the whole shrinks.
  const agrees = right.perInstance > left.perInstance === (tone === 'grew');
  return (
    <header class="card-head verdict">
      <h2 class={agrees || tone === 'quiet' ? tone : ''}>{formatChange(left.perInstance, right.perInstance)}</h2>
      <span>
        {side(left)} → {side(right)} per instance
      </span>
      {(left.isEstimate || right.isEstimate) && <Estimate />}
      <span class="mean">{explain(comparison, unit)}</span>
      <Marks of={[left, right]} />
      {truncated && <span class="warning">The profiles are too large: small functions are missing.</span>}
    </header>
  );
}
