import type { Period } from '../query/time';
import type { Chart } from '../state/chart';

/** Says how the history of a function differs from the exact values of the range that was asked for. */
export function HistoryNote({ chart, asked }: { chart: Chart; asked: Period }) {
  const isWidened = chart.range.start < asked.start || chart.range.end > asked.end;
  if (!chart.isEstimate && !isWidened) return null;
  return (
    <p class="quiet pad">
      {chart.isEstimate && 'Estimated from summaries: a profile may count whole in the step in which it starts. '}
      {isWidened && 'The chart has whole steps, which reach beyond the range.'}
    </p>
  );
}
