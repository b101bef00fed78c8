import { type Selection, withFunction } from '../api/querier';
import { rangeOfHistory } from '../query/summary-ranges';
import { type Chart, type Line, loadChart, perInstance, withValues } from '../state/chart';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { formatSegments } from '../state/segments';
import { tenant } from '../state/session';
import { loadWidened } from '../state/widened';
import { HistoryNote } from './history-note';
import { Swatch } from './legend';
import { Answer } from './notices';
import { Segments } from './segments';
import { colorsOf, Timeline } from './timeline';

const MOST_VERSIONS = 10;
/** The versions with the largest totals need not be those in which the function is largest. */
const MOST_WITH_FUNCTION = 100;

/** The function in each step of `whole`. A step in which the version ran without the function has the value 0. */
function lineOf(whole: Line, part: Line | undefined, shares: boolean): Line {
  const values = new Map(part?.points.map(({ time, value }) => [time, value]));
  return withValues(whole, ({ time, value }) => (values.get(time) ?? 0) / ((shares && value) || 1));
}

async function load(props: Props, shares: boolean, signal: AbortSignal): Promise<Chart> {
  const { selection, name, group } = props;
  const [whole, part] = await Promise.all([
    loadChart(selection, { group, limit: MOST_VERSIONS }, signal),
    name && loadChart(withFunction(selection, name), { group, limit: MOST_WITH_FUNCTION }, signal),
  ]);
  if (!part) return { ...whole, lines: whole.lines.map(perInstance), rest: undefined };
  const parts = new Map(part.lines.map((line) => [line.name, line]));
  const lines = whole.lines.map((line) => lineOf(line, parts.get(line.name), shares));
  return { ...whole, lines, rest: undefined, shares, isEstimate: part.isEstimate };
}

interface Props {
  /** All versions of the service. */
  selection: Selection;
  /** Without a function, the lines are the cost of an instance. */
  name: string | undefined;
  /** The label of the version; empty if there is none. */
  group: string;
  preferred: 'share' | 'amount';
}

/** A function with its callees over time, with a line for each version. Its share does not depend on load. */
export function FunctionTimeline(props: Props) {
  const { selection, name, group, preferred } = props;
  const shown = (['share', 'amount'] as const).find((one) => one === location.value.params.get('chart')) ?? preferred;
  const chart = useLoad(`${tenant.value} ${JSON.stringify([selection, name, group, shown])}`, (signal) =>
    loadWidened(rangeOfHistory(selection.range), selection.range, (range) =>
      load({ ...props, selection: { ...selection, range } }, shown === 'share', signal),
    ),
  );
  return (
    <section class="card" aria-label="Function over time">
      <header class="card-head">
        <h2>
          {name ? 'Function' : 'Cost per instance'} {group ? `by ${group}` : 'over time'}
        </h2>
        <span class="fill" />
        {name && (
          <Segments
            label="Chart"
            value={shown}
            options={[
              ['share', 'Share'],
              ['amount', 'Amount'],
            ]}
            onPick={(value) => set({ chart: value === preferred ? null : value })}
          />
        )}
      </header>
      <Answer of={chart}>
        {(data) => (
          <>
            <Timeline
              chart={data}
              deploysOf={selection}
              height={220}
              onBrush={(start, end) => set({ within: formatSegments([{ start, end }]) })}
            />
            {data.group && (
              <ul class="legend">
                {colorsOf(data.lines).map((color, i) => (
                  <li class="rest" key={data.lines[i]?.name}>
                    <Swatch color={color} />
                    <span class="clip">{data.lines[i]?.name}</span>
                  </li>
                ))}
              </ul>
            )}
            {name && <HistoryNote chart={data} asked={selection.range} />}
          </>
        )}
      </Answer>
    </section>
  );
}
