import { countsGaps } from '../api/quantities';
import { addsUp, formatRunningTime, leadOf } from '../query/lead';
import { columnUnit, formatShare, rateUnit } from '../query/units';
import type { Chart, Line } from '../state/chart';
import { location, set } from '../state/location';
import { readQuery, withLabel, writeQuery } from '../state/selection';
import { Listed, WhileItRan } from './estimate';
import { colorsOf, highestOf, REST_COLOR } from './timeline';

export function Swatch({ color }: { color: string | undefined }) {
  return (
    <svg class="swatch" viewBox="0 0 10 10" aria-hidden="true">
      {color && <rect width="10" height="10" rx="2" fill={color} />}
    </svg>
  );
}

/** The lines of a chart with their figures, the largest first; a click narrows the page to one of them. */
export function Legend({ chart }: { chart: Chart }) {
  const { lines, rest, type, group } = chart;
  const colors = colorsOf(lines);
  const lead = (line: Line) => leadOf(line, group);
  const all = rest ? [...lines, rest] : lines;
  const unit = columnUnit(rateUnit(type), all.filter(({ summary }) => !summary.isShortRun).map(lead));
  // The share of the period would contradict a rate that is of a part of it.
  const note = ({ summary }: Line) =>
    !addsUp(group) && countsGaps(summary) ? `ran ${formatRunningTime(summary)}` : formatShare(summary.share, 1);
  const rank = (line: Line) => (line.summary.isShortRun ? line.summary.rangeMean : lead(line));
  const narrow = (value = '') => {
    const choice = readQuery(location.value.params.get('query'));
    set({ query: writeQuery(withLabel(choice, group, '=', value)), group: null, focus: null });
  };
  const entry = (line: Line, color: string | undefined) => (
    <>
      <Swatch color={color} />
      <span class="clip clip-start">
        <bdi>{line.name}</bdi>
      </span>{' '}
      <span class="quiet">
        <Listed summary={line.summary} type={type} unit={unit} value={lead(line)} />
        {!type.cumulative && (line.latest === undefined ? ' on average' : ' latest')} · {note(line)}
      </span>
      {group === 'service_name' && <WhileItRan summary={line.summary} type={type} />}
    </>
  );
  return (
    <ul class="legend">
      {[...lines]
        .sort((a, b) => rank(b) - rank(a))
        .map((line) => (
          <li key={line.name}>
            <button type="button" onClick={() => narrow(line.labels[group])} title={`Show only ${line.name}`}>
              {entry(line, colors[lines.indexOf(line)])}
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
