import { countsGaps, type SeriesSummary } from '../api/quantities';
import type { ProfileType } from '../query/profile-type';
import { formatListed, formatRate, formatShare, type Unit } from '../query/units';

export const ESTIMATE =
  'An estimate: a scraper or sampling measures only a part of the time, which stands for the rest.';

/** The clause after an estimate in a headline. */
export function Estimate({ measured }: { measured?: string }) {
  return (
    <span class="estimate" title={ESTIMATE}>
      {measured ? `estimated from ${measured} measured` : 'estimated'}
    </span>
  );
}

/** The value of a row in a list. */
export function Listed({ summary, type, unit }: { summary: SeriesSummary; type: ProfileType; unit?: Unit }) {
  const reasons = summary.marks.map(({ title, text }) => `${title}: ${text}`);
  if (countsGaps(summary)) {
    const share = formatShare(summary.rangeMean, summary.mean);
    reasons.push(
      `Data for ${share} of the time, with ${formatRate(summary.mean, type)} on average. The rest counts as 0.`,
    );
  }
  const notes = [summary.isShortRun && 'The amount of one short run.', summary.isEstimate && ESTIMATE, ...reasons];
  return (
    <span class={reasons.length > 0 ? 'inexact' : undefined} title={notes.filter(Boolean).join(' ') || undefined}>
      {formatListed([summary], type, unit)}
    </span>
  );
}
