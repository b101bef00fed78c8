import { useEffect, useState } from 'preact/hooks';
import { type Selection, typeOf } from '../api/querier';
import { countOf, loadChart } from '../state/chart';
import { useLoad } from '../state/load';
import { changed, href, location } from '../state/location';
import { tenant } from '../state/session';
import { setSpan } from '../state/time';
import { Legend } from './legend';
import { Answer } from './notices';
import { Timeline } from './timeline';

const LINES = 10;
/** Each chart is a query, so more than these are drawn only on request. */
const AT_FIRST = 12;

interface ChartProps {
  selection: Selection;
  group: string;
  /** Is told the value of a label that has only one, which then has no chart. It is empty if no profile has the label. */
  onSingle(value: string | undefined): void;
}

function SmallChart({ selection, group, onSingle }: ChartProps) {
  const chart = useLoad(
    `${tenant.value} small ${group} ${JSON.stringify(selection)}`,
    (signal) => loadChart(selection, { group, limit: LINES, latest: true }, signal),
    selection.type,
  );
  const { data } = chart;
  const single = data?.values === 1 ? (data.lines[0]?.labels[group] ?? '') : undefined;
  useEffect(() => onSingle(single), [single]);
  if (single !== undefined) return null;
  return (
    <section class="card small-chart" aria-label={group}>
      <header class="row spread">
        <h3>
          <a href={href('label-explorer', changed(location.value.params, { group, sort: null }))} data-page>
            {group}
          </a>
        </h3>
        {data && data.total.points.length > 0 && <span class="quiet">{countOf(data.values, 'value')}</span>}
      </header>
      <Answer of={chart}>
        {(data) => (
          <>
            <Timeline
              chart={data}
              height={120}
              onBrush={(from, to) => setSpan({ from: String(from), until: String(to) })}
            />
            <Legend chart={data} />
          </>
        )}
      </Answer>
    </section>
  );
}

/** A selection by each of its labels. */
export function SmallCharts({ selection, labels }: { selection: Selection; labels: readonly string[] }) {
  const [singles, setSingles] = useState<ReadonlyMap<string, string | undefined>>(new Map());
  const [shown, setShown] = useState(AT_FIRST);
  const withoutChart = labels.filter((group) => singles.get(group) !== undefined);
  const constant = withoutChart.filter((group) => singles.get(group));
  // A label without a chart leaves its place to another.
  const most = shown + withoutChart.length;
  if (labels.length === 0) return <p class="empty">These profiles have no labels but the name of their service.</p>;
  return (
    <>
      <h2>{typeOf(selection).title} by each label</h2>
      <div class="small-charts">
        {labels.slice(0, most).map((group) => (
          <SmallChart
            key={group}
            selection={selection}
            group={group}
            onSingle={(value) => setSingles((known) => new Map(known).set(group, value))}
          />
        ))}
      </div>
      {labels.length > most && (
        <p>
          <button type="button" onClick={() => setShown(shown + AT_FIRST)}>
            Show more ({labels.length - most} left)
          </button>
        </p>
      )}
      {constant.length > 0 && (
        <p class="quiet constant-labels">
          Labels with one value: {constant.map((group) => `${group}=${singles.get(group)}`).join(', ')}
        </p>
      )}
    </>
  );
}
