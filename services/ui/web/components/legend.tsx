import type { Series } from '../api/querier';
import type { ProfileType } from '../query/profile-type';
import type { Range } from '../query/time';
import { formatRate, formatShare, toRate } from '../query/units';
import type { Chart } from '../state/chart';
import { location, set } from '../state/location';
import { readQuery, writeQuery } from '../state/selection';
import { scheme } from '../state/session';
import { seriesColor } from './timeline';

export function sumOf(series: Series): number {
  return series.points.reduce((sum, { value }) => sum + value, 0);
}

/** The mean over the range; of what is a state, as memory in use, over the steps that have data. */
export function meanRate(series: Series, type: ProfileType, range: Range): number {
  if (type.cumulative) return toRate(sumOf(series), type, (range.end - range.start) / 1000);
  return sumOf(series) / (series.points.length || 1);
}

/** The lines of a chart with their values; a click narrows the page to one of them. */
export function Legend({ chart }: { chart: Chart }) {
  const { series, names, type, range, group } = chart;
  const all = series.reduce((sum, one) => sum + sumOf(one), 0);
  const narrow = (value: string | undefined) => {
    const { choice } = readQuery(location.value.params.get('query'));
    const next =
      group === 'service_name'
        ? { ...choice, service: value ?? '' }
        : { ...choice, matchers: [...choice.matchers, { name: group, op: '=' as const, value: value ?? '' }] };
    set({ query: writeQuery(next), group: null, focus: null });
  };
  return (
    <ul class="legend">
      {series.map((one, i) => (
        <li key={names[i]}>
          <button type="button" onClick={() => narrow(one.labels[group])} title={`Show only ${names[i]}`}>
            <svg class="swatch" viewBox="0 0 10 10" aria-hidden="true">
              <rect width="10" height="10" rx="2" fill={seriesColor(i, scheme.value)} />
            </svg>
            <span class="clip">{names[i]}</span>
            <span class="quiet">
              {formatRate(meanRate(one, type, range), type)}
              {type.cumulative && ` · ${formatShare(sumOf(one), all)}`}
            </span>
          </button>
        </li>
      ))}
    </ul>
  );
}
