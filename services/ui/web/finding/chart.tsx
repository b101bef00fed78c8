import { type Selection, withFunction } from '../api/querier';
import { HistoryNote } from '../components/history-note';
import { Swatch } from '../components/legend';
import { Answer } from '../components/notices';
import { colorsOf, highestOf, REST_COLOR, Timeline } from '../components/timeline';
import { shortLabel } from '../flame/names';
import { includesWaiting, shortTypeOf } from '../query/profile-type';
import { rangeOfHistory } from '../query/summary-ranges';
import { type Chart, loadChart, withValues } from '../state/chart';
import { useLoad } from '../state/load';
import { set } from '../state/location';
import { formatSegments } from '../state/segments';
import { tenant } from '../state/session';
import { loadWidened } from '../state/widened';

const WHOLE = 'the whole service';

async function load(selection: Selection, name: string | undefined, signal: AbortSignal): Promise<Chart> {
  const [whole, part] = await Promise.all([
    loadChart(selection, {}, signal),
    name && loadChart(withFunction(selection, name), {}, signal),
  ]);
  const service = { ...whole.total, name: WHOLE };
  if (!name || !part) return { ...whole, lines: [service] };
  // A step in which the service ran without the function has the value 0.
  const values = new Map(part.total.points.map(({ time, value }) => [time, value]));
  const line = { ...withValues(service, ({ time }) => values.get(time) ?? 0), name: shortLabel(name) };
  const chart = { ...whole, lines: [line], rest: service, group: 'function', isEstimate: part.isEstimate };
  // Idle threads can be most of a service's waiting, which then lies far above the scale.
  return highestOf(chart) < service.summary.highest ? { ...chart, rest: undefined } : chart;
}

interface Props {
  /** All versions of the service. */
  selection: Selection;
  /** The function whose part has a colour. */
  name: string | undefined;
  /** The start of the band of a regression. A notice has none. */
  since: number | undefined;
}

/** The service over time, with the part of a function, the deploys and the start of the finding. */
export function FindingChart({ selection, name, since }: Props) {
  const chart = useLoad(`${tenant.value} ${JSON.stringify([selection, name])}`, (signal) =>
    loadWidened(rangeOfHistory(selection.range), selection.range, (range) =>
      load({ ...selection, range }, name, signal),
    ),
  );
  return (
    <section class="card" aria-label="Service over time">
      <Answer of={chart}>
        {(data) => (
          <>
            <header class="card-head">
              <h2>
                {includesWaiting(data.type) && shortTypeOf(data.type) !== 'wall' ? 'Waiting' : data.type.title} of all
                instances
              </h2>
            </header>
            <Timeline
              chart={data}
              deploysOf={selection}
              since={since}
              height={220}
              onBrush={(start, end) => set({ within: formatSegments([{ start, end }]) })}
            />
            <ul class="legend">
              {[...data.lines, ...(data.rest ? [data.rest] : [])].map((line, i) => (
                <li class="rest" key={line.name}>
                  <Swatch color={colorsOf(data.lines)[i] ?? REST_COLOR} />
                  <span class="clip">{line.name}</span>
                </li>
              ))}
            </ul>
            {name && <HistoryNote chart={data} asked={selection.range} />}
          </>
        )}
      </Answer>
    </section>
  );
}
