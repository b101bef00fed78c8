import type { Comparison } from '../api/comparison';
import { shortName } from '../flame/names';
import { formatChange, formatRate, formatShare } from '../query/units';

/** A smaller change beside that of the cause is not mentioned. */
const NOTABLE_REMAINDER = 0.005;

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

/** A change as a part of the cost of an instance: `adds 9.1 %` or `saves 3 %`. */
export function formatEffect(change: number): string {
  return `${change < 0 ? 'saves' : 'adds'} ${formatShare(Math.abs(change), 1)}`;
}

function explain(comparison: Comparison): string {
  const { verdict, concurrent, left, right, rows } = comparison;
  const [cause] = rows;
  if (verdict === 'changed' && cause) {
    const remainder = right.perInstance / left.perInstance - 1 - cause.change;
    const others = Math.abs(remainder) > NOTABLE_REMAINDER ? `, everything else ${formatChange(1, 1 + remainder)}` : '';
    return `${shortName(cause.name)} ${formatEffect(cause.change)}${others}`;
  }
  const { text } = findingOf(comparison);
  if (verdict === 'unchanged') return text;
  return `${text}, ${concurrent ? 'although both sides ran at the same time' : 'as with a change of load'}`;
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
        {formatRate(left.perInstance, type)} → {formatRate(right.perInstance, type)} per instance
      </span>
      <span class="mean">{explain(comparison)}</span>
      {truncated && <span class="warning">The profiles are too large: small functions are missing.</span>}
    </header>
  );
}
