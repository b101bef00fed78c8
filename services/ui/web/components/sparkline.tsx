import type { Series } from '../api/quantities';
import type { Range } from '../query/time';

const [WIDTH, HEIGHT] = [240, 36];

/** The shape of a series; the numbers stand beside it. */
export function Sparkline({ series, range }: { series: Series | undefined; range: Range }) {
  const [points, most] = [series?.points ?? [], series?.summary.highest || 1];
  const x = (time: number) => (Math.min(1, (time - range.start) / (range.end - range.start)) * WIDTH).toFixed(1);
  const y = (value: number) => (HEIGHT - 1 - (value / most) * (HEIGHT - 4)).toFixed(1);
  // Steps without data are gaps, not zeros.
  const bars = points.map(({ time, value }) => `M${x(time)} ${HEIGHT}V${y(value)}H${x(time + range.step)}V${HEIGHT}z`);
  return (
    <svg class="sparkline" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
      <path d={bars.join('')} />
    </svg>
  );
}
