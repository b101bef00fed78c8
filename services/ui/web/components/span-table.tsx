import { namesakesOf, type SpanRow, type Spans } from '../api/spans';
import { formatMoment } from '../query/time';
import { columnUnit, formatTimes, formatValue } from '../query/units';
import { instanceLabel } from '../state/glance';
import { rowAddress } from '../state/requests';
import { utc } from '../state/session';
import { type Column, FunctionTable } from './function-table';

export const BELOW_SAMPLE = 'under one sample';

const instanceOf = ({ labels }: SpanRow) => labels[instanceLabel(Object.keys(labels)) ?? ''] ?? '';

/** Spans of one profile type. Each leads to its own page. */
export function SpanTable({ rows, names = [] }: { rows: readonly SpanRow[]; names?: Spans['names'] }) {
  const text = (id: string, title: string, key: (row: SpanRow) => string) =>
    rows.some(key) && { id, title, minor: true, key, cell: key };
  const namesakes = (row: SpanRow) => (row.name ? namesakesOf(row, names) : undefined);
  const others = (row: SpanRow) => {
    const { spans = 0, total = 0 } = namesakes(row) ?? {};
    return spans > 1 ? (total - row.value) / (spans - 1) : 0;
  };
  const unit =
    rows[0] &&
    columnUnit(
      rows[0].type.unit,
      rows.map(({ value }) => value),
    );
  const columns: (Column<SpanRow> | false)[] = [
    {
      id: 'name',
      title: 'Span',
      key: (row) => row.name,
      cell: (row) =>
        row.span ? (
          <a class="service-main clip" href={rowAddress(row)} data-page title={row.span}>
            {row.name || row.span}
          </a>
        ) : (
          'outside of spans'
        ),
    },
    {
      id: 'value',
      title: rows[0]?.type.title ?? '',
      numeric: true,
      key: (row) => row.value,
      cell: (row) => formatValue(row.value, unit ?? row.type.unit),
    },
    rows.some(others) && {
      id: 'usual',
      title: 'Against usual',
      numeric: true,
      key: (row) => (others(row) > 0 ? row.value / others(row) : 0),
      cell: (row) =>
        namesakes(row)?.isUsualBelowSample ? (
          <span class="quiet">usual is {BELOW_SAMPLE}</span>
        ) : (
          others(row) > 0 && formatTimes(row.value, others(row))
        ),
    },
    new Set(rows.map(({ service }) => service)).size > 1 && text('service', 'Service', (row) => row.service),
    text('instance', 'Instance', instanceOf),
    text('time', 'Profile start', (row) => formatMoment(row.first, utc.value)),
    text('id', 'Span id', (row) => row.span),
  ];
  return (
    <div class="spans">
      <FunctionTable
        caption="Spans by cost"
        rows={rows}
        columns={columns.filter((column) => column !== false)}
        name={(row) => `${row.trace} ${row.span} ${row.service}`}
        noun="spans"
        param="spans"
        defaultSort="-value"
        search=""
      />
    </div>
  );
}
