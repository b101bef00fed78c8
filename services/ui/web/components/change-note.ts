import type { Comparison, FunctionChange } from '../api/comparison';
import { MIN_CALL_PART } from '../query/constants';
import { includesWaiting, shortTypeOf } from '../query/profile-type';
import { formatRate, formatTimes } from '../query/units';

/** From this factor on, the note of a cause has it. */
const NOTABLE_FACTOR = 2;

export const isChange = ({ kind }: FunctionChange) => kind !== 'noise' && kind !== 'moved';

/** Only a cause has a colour. */
export function toneOf({ kind }: FunctionChange): string {
  return kind === 'slower' ? 'grew' : kind === 'faster' ? 'shrank' : 'quiet';
}

function describeSize({ kind, before, after, total }: FunctionChange): string {
  if (total.before === 0) return 'new';
  if (total.after === 0) return 'gone';
  if (kind === 'slower' && after <= before) return 'fell less than the load';
  return before > 0 && after >= NOTABLE_FACTOR * before ? `${formatTimes(after, before)} as much` : '';
}

/** The reason for the place of a row. `name` shortens the names of other functions. */
export function describeChange(
  row: FunctionChange,
  { type, breakdown, areEndpoints }: Comparison,
  name: (name: string) => string,
): string {
  const { kind, related, change, growthPerHour } = row;
  if (kind === 'noise') return breakdown?.isLoad ? 'no change of its own' : 'within noise';
  if (kind === 'traffic') return 'about the same cost in each request';
  if (kind === 'follows') return related ? `because of ${name(related)}` : '';
  if (kind === 'moved' && areEndpoints) return `the same work as ${related ? name(related) : 'on the other side'}`;
  if (kind === 'moved') return related ? `moved ${row.after > row.before ? 'from' : 'to'} ${name(related)}` : 'moved';
  const callers = row.callers.filter((call) => call.change / change >= MIN_CALL_PART).map((call) => name(call.name));
  return [
    includesWaiting(type) && shortTypeOf(type) !== 'wall' && (kind === 'slower' ? 'waits more' : 'waits less'),
    describeSize(row),
    growthPerHour && `grows by ${formatRate(growthPerHour, type)}/h`,
    !row.caller && callers.length > 0 && `called by ${callers.join(', ')}`,
  ]
    .filter(Boolean)
    .join(' · ');
}
