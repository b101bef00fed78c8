import { formatPeriod } from '../query/time';
import { formatNanos } from '../query/units';
import { set } from '../state/location';
import { utc } from '../state/session';
import type { Widening } from '../state/whole-profiles';

/** Explains a range that is shorter than its profiles, and switches between it and the whole profiles. */
export function WidenedNote({ asked, widened, isExact }: Widening) {
  const length = formatNanos((asked.end - asked.start) * 1e6);
  return (
    <p class="notice widened">
      {isExact
        ? `The range of ${length} is shorter than its profiles, so it shows their average, and only a part of a stall.`
        : `Widened from ${length} to whole profiles, ${formatPeriod(widened, utc.value)}, because a profile does not say when its samples were taken.`}{' '}
      <button type="button" class="link" onClick={() => set({ widen: isExact ? null : '0' })}>
        {isExact ? 'Show whole profiles' : 'Show the exact range'}
      </button>
    </p>
  );
}
