import type { ComponentChildren } from 'preact';
import { markedTitle } from '../api/marks';
import { isIncomplete, type Series } from '../api/quantities';
import { MAX_INSTANCE_RATIO } from '../query/constants';
import type { Version } from '../query/glance';
import { formatTotal, leadOf } from '../query/lead';
import type { ProfileType } from '../query/profile-type';
import { formatSelector } from '../query/selector';
import { roughly } from '../query/time';
import { formatChange, haveOneUnit, rateUnit, tableUnit } from '../query/units';
import { countOf } from '../state/chart';
import { href } from '../state/location';
import { dayBefore, type Overview, type ServiceRow as Row } from '../state/overview';
import { allMatchers, carriedParams, writeQuery } from '../state/selection';
import { now } from '../state/time';
import { ESTIMATE, Listed, WhileItRan } from './estimate';
import { type Column, FunctionTable } from './function-table';
import { VersionLink } from './glance';
import { Marks } from './marks';
import { formatInstances, formatScaling } from './side-summary';
import { Sparkline } from './sparkline';

const ROWS_AT_ONCE = 100;

function address(page: 'explore' | 'diff', service: string, type: string, { matchers }: Overview, others = {}) {
  return href(page, { ...carriedParams(), query: writeQuery({ type, service, matchers }), ...others });
}

/** The profiles of a service: yesterday's if it has none in the range. */
export function serviceAddress({ service, type, today }: Row, overview: Overview): string {
  const { start, end } = dayBefore(overview.range);
  return address('explore', service, type.id, overview, today ? {} : { from: String(start), until: String(end) });
}

/** The change of the total cost, which leads to the functions behind it. It has no colour, because more load is no fault. */
function Change({ row, overview }: { row: Row; overview: Overview }) {
  const { service, type, today, yesterday, trend } = row;
  if (!today || trend === 'silent') {
    const since = today && roughly(Math.min(now.value, overview.range.end) - today.summary.lastTime);
    return (
      <span class="service-change">
        <b class="warning">silent</b>{' '}
        <span class="quiet clip">{since ? `for ${since}` : 'sent profiles yesterday'}</span>
      </span>
    );
  }
  if (!yesterday) return null;
  const { mean, instances } = today.summary;
  const text = formatChange(yesterday.mean, mean);
  const scaled = Math.max(instances / yesterday.instances, yesterday.instances / instances) > MAX_INSTANCE_RATIO;
  const notes = [
    ...(scaled ? [formatScaling(yesterday.instances, instances)] : []),
    ...(isIncomplete(yesterday) ? ['baseline incomplete'] : []),
  ];
  return (
    <a
      class="service-change"
      href={address('diff', service, type.id, overview, { against: '1d' })}
      data-page
      title={`${['The change of the total cost', ...notes].join(', ')}. Click to see which functions changed`}
    >
      <span class="visually-hidden">{service}: </span>
      <b class={trend === 'usual' ? 'quiet' : ''}>{text}</b> <span class="quiet clip">{notes.join(', ')}</span>
    </a>
  );
}

/** The types that have a column for the cost, and whether memory in use has one beside them. */
function columnsOf({ rows, types, memoryType }: Overview) {
  const withMemory = rows.some(({ memory, type }) => memory && !haveOneUnit(type, memoryType));
  return { types: types.filter((type) => !withMemory || type !== memoryType), withMemory };
}

/** The series of a row in a column. A service that has stopped has no latest value. */
function seriesOf(row: Row, type: ProfileType, { memoryType }: Overview): Series | undefined {
  const series = type === memoryType ? row.memory : row.columns.get(type);
  const hasStopped = row.trend === 'silent' || series?.latest === undefined;
  return !type.cumulative && hasStopped ? undefined : series;
}

/** The sums of the columns. */
export function Totals({ rows, overview }: { rows: readonly Row[]; overview: Overview }) {
  const { types, withMemory } = columnsOf(overview);
  const columns = [...types, ...(withMemory ? [overview.memoryType] : [])]
    .map((type) => ({ type, series: rows.flatMap((row) => seriesOf(row, type, overview) ?? []) }))
    .filter(({ series }) => series.some(({ summary }) => summary.amount > 0));
  const sums = columns.map(({ type, series }) => `${formatTotal(series, type)} ${type.title}`);
  const summaries = columns.flatMap(({ series }) => series.map(({ summary }) => summary));
  const hasEstimate = summaries.some(({ isEstimate }) => isEstimate);
  return (
    <>
      <h2 class="totals">{[countOf(rows.length, 'service'), ...sums].join(' · ')}</h2>
      {hasEstimate && (
        <span class="estimate" title={ESTIMATE}>
          ~ marks estimates
        </span>
      )}
      <Marks of={summaries} />
    </>
  );
}

/** The mean of a rate over the period, or the latest value of a gauge. `wrap` gives the figure its element. */
function costColumn(
  type: ProfileType,
  rows: readonly Row[],
  overview: Overview,
  wrap: (value: ComponentChildren, row: Row) => ComponentChildren,
): Omit<Column<Row>, 'id'> {
  const lead = (series: Series) => leadOf(series, 'service_name');
  const all = rows.flatMap((row) => seriesOf(row, type, overview) ?? []);
  const unit = tableUnit(rateUnit(type), all.filter(({ summary }) => !summary.isShortRun).map(lead));
  const title = markedTitle(all.map(({ summary }) => summary)) ?? type.title;
  return {
    title: type.cumulative ? title : `${title}, latest`,
    unit,
    numeric: true,
    key: (row) => {
      const series = seriesOf(row, type, overview);
      return series ? lead(series) : -1;
    },
    cell: (row) => {
      const series = seriesOf(row, type, overview);
      if (!series) return null;
      return (
        <>
          {wrap(<Listed summary={series.summary} type={type} unit={unit} value={lead(series)} />, row)}
          <WhileItRan summary={series.summary} type={type} />
        </>
      );
    },
  };
}

interface Props {
  overview: Overview;
  /** In the order that holds until a column is chosen. */
  rows: readonly Row[];
  versions: ReadonlyMap<string, Version | undefined> | undefined;
}

export function ServiceTable({ overview, rows, versions }: Props) {
  const { types, withMemory } = columnsOf(overview);
  const instances = (row: Row) => row.today?.summary.instances ?? 0;
  const columns: (Column<Row> | false)[] = [
    {
      id: 'name',
      title: 'Service',
      key: (row) => row.service,
      cell: (row) => (
        <a class="service-main clip" href={serviceAddress(row, overview)} data-page title={row.service}>
          {row.service || 'without a name'}
        </a>
      ),
    },
    {
      id: 'time',
      title: 'Over time',
      minor: true,
      cell: ({ today }) => <Sparkline series={today} range={overview.range} />,
    },
    // Each type has a column, because the values of two types have no common order.
    ...types.map((type, i) => ({
      ...costColumn(type, rows, overview, (value) => <b class="service-rate">{value}</b>),
      id: i === 0 ? 'cost' : `cost${i}`,
      minor: i > 0,
    })),
    withMemory && {
      ...costColumn(overview.memoryType, rows, overview, (value, { service }) => (
        <a href={address('explore', service, 'inuse_space', overview)} data-page>
          {value}
        </a>
      )),
      id: 'memory',
      minor: true,
    },
    {
      id: 'instances',
      title: 'Instances',
      numeric: true,
      minor: true,
      key: instances,
      cell: (row) => row.today && !row.today.summary.isShortRun && formatInstances(instances(row)).split(' ')[0],
    },
    [...(versions?.values() ?? [])].some(Boolean) && {
      id: 'version',
      title: 'Version',
      descending: true,
      minor: true,
      key: (row) => versions?.get(row.service)?.deploy?.timeMs ?? 0,
      cell: ({ service, type }) => {
        const version = versions?.get(service);
        const { matchers, range } = overview;
        const selector = formatSelector(allMatchers({ type: '', service, matchers }));
        return (
          version && (
            <span class="service-version">
              <VersionLink version={version} selection={{ type: type.id, selector, range }} />
            </span>
          )
        );
      },
    },
    rows.some(({ today, yesterday, trend }) => !today || yesterday || trend === 'silent') && {
      id: 'change',
      title: 'Since yesterday',
      descending: true,
      key: ({ today, yesterday }) => (today && yesterday ? today.summary.mean / (yesterday.mean || 1) : 1),
      cell: (row) => <Change row={row} overview={overview} />,
    },
  ];
  return (
    <FunctionTable
      caption="Services with their cost and their change since yesterday"
      rows={rows}
      columns={columns.filter((column) => column !== false)}
      name={(row) => row.service}
      rowClass={() => 'service'}
      noun="services"
      param="sort"
      defaultSort="rank"
      search=""
      most={ROWS_AT_ONCE}
    />
  );
}
