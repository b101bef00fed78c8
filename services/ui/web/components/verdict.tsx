import { type Comparison, isCause } from '../api/comparison';
import { shortName } from '../flame/names';
import { formatChange, formatRate } from '../query/units';
import { formatPart } from './change-columns';
import { Estimate } from './estimate';

export interface Finding {
  text: string;
  /** The class of the text: only a cause has a colour. */
  tone: 'grew' | 'shrank' | 'quiet';
  /** The function that changed most, if any did. */
  cause?: string;
}

/** The verdict of a comparison in a few words. */
export function findingOf({ verdict, concurrent, left, rows }: Comparison): Finding {
  if (verdict === 'no-data') return { text: left.coverage === 0 ? 'no baseline' : 'nothing to compare', tone: 'quiet' };
  if (verdict === 'unchanged') {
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

/** `adds 9.1 %` or `saves 3 MiB`. */
export function formatEffect(change: number, comparison: Comparison, several = false): string {
  return `${change < 0 ? 'save' : 'add'}${several ? '' : 's'} ${formatPart(Math.abs(change), comparison)}`;
}

/** Apart from noise, the parts of a verdict with causes add up to the change of the cost. */
function explain(comparison: Comparison): string {
  const { verdict, concurrent, common, type, rows } = comparison;
  const [cause, ...others] = rows.filter(isCause);
  if (cause) {
    const rest = others.reduce((sum, { change }) => sum + change, 0);
    const several = others.length > 1;
    const second = several ? `${others.length} more functions` : others[0] && shortName(others[0].name);
    return [
      `${shortName(cause.name)} ${formatEffect(cause.change, comparison)}`,
      ...(second ? [`${second} ${formatEffect(rest, comparison, several)}`] : []),
      ...(common ? [`everything else ${formatChange(1, 1 + common)}`] : []),
    ].join(', ');
  }
  const { text } = findingOf(comparison);
  if (verdict === 'unchanged') return text;
  if (concurrent) return `${text}, although both sides ran at the same time`;
  return type.cumulative ? `${text}, as with a change of load` : text;
}

/** The change of the cost for each instance, and its explanation. */
export function Verdict({ comparison }: { comparison: Comparison }) {
  const { left, right, type, verdict, truncated } = comparison;
  if (verdict === 'no-data') return null;
  const { tone } = findingOf(comparison);
  // A function can grow while the whole shrinks.
  const agrees = right.perInstance > left.perInstance === (tone === 'grew');
  return (
    <header class="card-head verdict">
      <h2 class={agrees || tone === 'quiet' ? tone : ''}>{formatChange(left.perInstance, right.perInstance)}</h2>
      <span>
        {formatRate(left.perInstance, type, left.isEstimate)} → {formatRate(right.perInstance, type, right.isEstimate)}{' '}
        per instance
      </span>
      {(left.isEstimate || right.isEstimate) && <Estimate />}
      <span class="mean">{explain(comparison)}</span>
      {truncated && <span class="warning">The profiles are too large: small functions are missing.</span>}
    </header>
  );
}
