import type { Period } from '../query/time';
import type { Chart } from '../state/chart';

/** The history of a function has whole hours or days, so that summaries can answer it. */
export function HistoryNote({ chart, asked }: { chart: Chart; asked: Period }) {
  if (chart.range.start >= asked.start && chart.range.end <= asked.end) return null;
  return <p class="quiet pad">The chart has whole steps, which reach beyond the range.</p>;
}
