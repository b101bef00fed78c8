import type { Series } from '../api/querier';
import type { Matcher, Operator } from '../query/selector';
import { formatChange, formatRate, formatShare, formatValue } from '../query/units';
import type { Chart } from '../state/chart';
import { href, location } from '../state/location';
import { type Choice, writeQuery } from '../state/selection';
import { scheme } from '../state/session';
import { SAME } from '../state/sides';
import { type Column, FunctionTable } from './function-table';
import { type Statistics, statistics } from './statistics';
import { seriesColor } from './timeline';

interface Row extends Statistics {
  value: string;
  series: Series;
  color: string | undefined;
}

/** The selection narrowed by one label; `service_name` is chosen apart from the others. */
function withLabel(choice: Choice, name: string, op: Operator, value: string): Choice {
  if (name === 'service_name' && op === '=') return { ...choice, service: value };
  const matcher: Matcher = { name, op, value };
  return { ...choice, matchers: [...choice.matchers.filter((m) => m.name !== name), matcher] };
}

function Links({ choice, name, value }: { choice: Choice; name: string; value: string }) {
  const { params } = location.value;
  const common = Object.fromEntries(['from', 'until', 'tenant', 'utc'].map((key) => [key, params.getAll(key)]));
  const it = writeQuery(withLabel(choice, name, '=', value));
  const others = writeQuery(withLabel(choice, name, '!=', value));
  const sides = { ...common, query: it, leftQuery: others, against: SAME };
  return (
    <span class="actions">
      <a href={href('explore', { ...common, query: it })} data-page aria-label={`Explore ${value}`}>
        Explore
      </a>
      <a href={href('compare', sides)} data-page aria-label={`Compare ${value} with the others`}>
        Compare
      </a>
      <a href={href('diff', sides)} data-page aria-label={`Difference of ${value} to the others`}>
        Difference
      </a>
    </span>
  );
}

interface Props {
  chart: Chart;
  choice: Choice;
  /** So many values have a line in the chart above, and its colour here. */
  lines: number;
}

/** The values of a label by what they cost, with ways to look closer at each. */
export function LabelTable({ chart, choice, lines }: Props) {
  const { series, names, type, range, group } = chart;
  const rows = series.map((one, i): Row => {
    const color = i < lines ? seriesColor(i, scheme.value) : undefined;
    return { value: names[i] ?? '', series: one, color, ...statistics(one, type, range) };
  });
  const total = rows.reduce((sum, row) => sum + row.sum, 0);
  const meanOfAll = rows.reduce((sum, row) => sum + row.mean, 0) / (rows.length || 1);
  const numeric = (
    id: string,
    title: string,
    key: (row: Row) => number,
    cell: (value: number) => string,
  ): Column<Row> => ({
    id,
    title,
    numeric: true,
    key,
    cell: (row) => cell(key(row)),
  });
  const rate = (value: number) => formatRate(value, type);
  const columns: Column<Row>[] = [
    {
      id: 'value',
      title: group,
      key: (row) => row.value,
      cell: (row) => (
        <span class="row">
          <svg class="swatch" viewBox="0 0 10 10" aria-hidden="true">
            {row.color && <rect width="10" height="10" rx="2" fill={row.color} />}
          </svg>
          {row.value}
        </span>
      ),
    },
    ...(type.cumulative
      ? [
          numeric(
            'total',
            'Total',
            (row) => row.sum,
            (value) => formatValue(value, type.unit),
          ),
        ]
      : []),
    numeric(
      'share',
      'Share',
      (row) => row.sum,
      (value) => formatShare(value, total),
    ),
    numeric('mean', 'Mean', (row) => row.mean, rate),
    numeric('deviation', 'Standard deviation', (row) => row.deviation, rate),
    numeric('most', 'Highest', (row) => row.most, rate),
    numeric(
      'off',
      'Against the mean of all',
      (row) => (meanOfAll ? row.mean / meanOfAll : 1),
      (times) => formatChange(1, times),
    ),
    {
      id: 'open',
      title: 'Open',
      key: (row) => row.value,
      cell: (row) =>
        row.series.labels[group] === undefined ? '' : <Links choice={choice} name={group} value={row.value} />,
    },
  ];
  return (
    <FunctionTable
      caption={`Values of ${group} by cost`}
      rows={rows}
      columns={columns}
      name={(row) => row.value}
      param="sort"
      defaultSort="-share"
      search=""
    />
  );
}
