import type { EndpointReport, EndpointRow } from '../api/answers';
import { readUnit } from '../api/regressions';
import { profileType } from '../query/profile-type';
import { formatDifference, formatValue, tableUnit } from '../query/units';
import { href, type Page } from '../state/location';
import { rowAddress } from '../state/requests';
import { type Choice, carriedParams, withLabel, writeQuery } from '../state/selection';
import { type Column, FunctionTable } from './function-table';
import { BELOW_SAMPLE } from './span-table';

/** With counts of requests, the cost of each takes the place of the column Usual. */
export const showsUsual = ({ rows }: EndpointReport) =>
  rows.some(({ spans }) => spans > 0) && rows.every(({ requests }) => requests === undefined);

/** Each number leads to its details: the name to the flame graph, the difference to its causes, the count to the spans. */
export function EndpointTable({ endpoints, choice }: { endpoints: EndpointReport; choice: Choice }) {
  const { rows, matched } = endpoints;
  const type = profileType(endpoints.profileType);
  const address = (page: Page, { service, name }: EndpointRow) =>
    href(page, { ...carriedParams(), query: writeQuery(withLabel({ ...choice, service }, 'span_name', '=', name)) });
  const costUnit = tableUnit(
    readUnit(endpoints.unit),
    rows.flatMap(({ cost, earlier = 0 }) => [cost, earlier]),
  );
  const usualUnit = tableUnit(
    type.unit,
    rows.map((row) => (row.isUsualBelowSample ? 0 : (row.usual ?? 0))),
  );
  const spanUnit = tableUnit(
    type.unit,
    rows.flatMap(({ slowest }) => slowest.map(({ value }) => value)),
  );
  const requestUnit = tableUnit(
    readUnit('count/s'),
    rows.map(({ requests = 0 }) => requests),
  );
  const eachUnit = tableUnit(
    type.unit,
    rows.map(({ costOfEach = 0 }) => costOfEach),
  );
  const hasCounts = rows.some(({ requests }) => requests !== undefined);
  const hasSpans = rows.some(({ spans }) => spans > 0);
  const columns: (Column<EndpointRow> | false)[] = [
    {
      id: 'name',
      title: 'Endpoint',
      key: (row) => row.name,
      cell: (row) => (
        <a class="service-main clip" href={address('explore', row)} data-page title={row.name}>
          {row.name}
        </a>
      ),
    },
    !choice.service && { id: 'service', title: 'Service', key: (row) => row.service, cell: (row) => row.service },
    {
      id: 'cost',
      title: type.title,
      unit: costUnit,
      numeric: true,
      key: (row) => row.cost,
      cell: (row) => formatValue(row.cost, { ...costUnit, isEstimate: row.isEstimate }),
    },
    rows.some(({ earlier }) => earlier !== undefined) && {
      id: 'change',
      title: 'Since the period before',
      unit: costUnit,
      numeric: true,
      key: ({ cost, earlier = cost }) => cost - earlier,
      cell: (row) =>
        row.earlier !== undefined && (
          <a href={address('diff', row)} data-page title={`From ${formatValue(row.earlier, readUnit(endpoints.unit))}`}>
            {formatDifference(row.earlier, row.cost, { ...costUnit, isEstimate: row.isEstimate })}
          </a>
        ),
    },
    hasCounts && {
      id: 'requests',
      title: 'Requests',
      unit: requestUnit,
      numeric: true,
      minor: true,
      key: (row) => row.requests ?? 0,
      cell: ({ requests }) => requests !== undefined && formatValue(requests, requestUnit),
    },
    hasCounts && {
      id: 'each',
      title: 'Cost of each',
      unit: eachUnit,
      numeric: true,
      key: (row) => row.costOfEach ?? 0,
      cell: ({ costOfEach }) => costOfEach !== undefined && formatValue(costOfEach, eachUnit),
    },
    hasSpans && {
      id: 'spans',
      title: 'Sampled requests',
      numeric: true,
      minor: true,
      key: (row) => row.spans,
      cell: (row) =>
        row.spans > 0 && (
          <a href={address('request', row)} data-page>
            {row.spans.toLocaleString('en')}
          </a>
        ),
    },
    showsUsual(endpoints) && {
      id: 'usual',
      title: 'Usual',
      unit: usualUnit,
      numeric: true,
      minor: true,
      key: (row) => row.usual ?? 0,
      cell: ({ usual, isUsualBelowSample }) =>
        isUsualBelowSample ? (
          <span class="quiet">{BELOW_SAMPLE}</span>
        ) : (
          usual !== undefined && formatValue(usual, usualUnit)
        ),
    },
    hasSpans && {
      id: 'slowest',
      title: 'Most expensive',
      unit: spanUnit,
      numeric: true,
      key: (row) => row.slowest[0]?.value ?? 0,
      cell: ({ slowest }) => (
        <span class="slowest">
          {slowest.map((span) => (
            <a key={span.spanId} href={rowAddress(span)} data-page title={`Span ${span.spanId ?? ''}`}>
              {formatValue(span.value, spanUnit)}
            </a>
          ))}
        </span>
      ),
    },
  ];
  return (
    <div class="spans endpoints">
      <FunctionTable
        caption="Endpoints by cost"
        rows={rows}
        columns={columns.filter((column) => column !== false)}
        name={(row) => `${row.service} ${row.name}`}
        noun="endpoints"
        param="sort"
        defaultSort="-cost"
        search=""
        footer={
          matched > rows.length && (
            <p class="quiet pad">
              The largest {rows.length} of {matched.toLocaleString('en')}. Add a filter to see smaller ones.
            </p>
          )
        }
      />
    </div>
  );
}
