import { HOUR, type Range } from '../query/time';

/** The server may answer steps of whole hours from summaries, which do not divide the functions of a profile. */
export function HistoryNote({ range }: { range: Range }) {
  if (range.step % HOUR !== 0) return null;
  return (
    <p class="quiet pad">
      Approximate: a profile at the end of a step may count whole in that step, and the first and last steps may reach
      beyond the range.
    </p>
  );
}
