import { formatShare, listedUnit } from '../query/units';
import type { Chart, Line } from '../state/chart';
import { location, set } from '../state/location';
import { readQuery, withLabel, writeQuery } from '../state/selection';
import { Listed } from './estimate';
import { colorsOf, highestOf, REST_COLOR } from './timeline';

export function Swatch({ color }: { color: string | undefined }) {
  return (
    <svg class="swatch" viewBox="0 0 10 10" aria-hidden="true">
      {color && <rect width="10" height="10" rx="2" fill={color} />}
    </svg>
  );
}

/** The lines of a chart with their means and their shares of everything; a click narrows the page to one of them. */
export function Legend({ chart }: { chart: Chart }) {
  const { lines, rest, type, group } = chart;
  const colors = colorsOf(lines);
  const unit = listedUnit(
    [...lines, rest].map((line) => line?.summary),
    type,
  );
  const narrow = (value = '') => {
    const choice = readQuery(location.value.params.get('query'));
    set({ query: writeQuery(withLabel(choice, group, '=', value)), group: null, focus: null });
  };
  const entry = ({ name, summary }: Line, color: string | undefined) => (
    <>
      <Swatch color={color} />
      <span class="clip clip-start">
        <bdi>{name}</bdi>
      </span>{' '}
      <span class="quiet">
        <Listed summary={summary} type={type} unit={unit} /> · {formatShare(summary.share, 1)}
      </span>
    </>
  );
  return (
    <ul class="legend">
      {lines.map((line, i) => (
        <li key={line.name}>
          <button type="button" onClick={() => narrow(line.labels[group])} title={`Show only ${line.name}`}>
            {entry(line, colors[i])}
          </button>
        </li>
      ))}
      {rest && (
        <li class="rest">
          {entry(rest, REST_COLOR)}
          {rest.summary.highest > highestOf(chart) && <span class="quiet"> (above the scale)</span>}
        </li>
      )}
    </ul>
  );
}
