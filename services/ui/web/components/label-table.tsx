import type { ComponentChildren } from 'preact';
import { countsGaps, isIncomplete, type Outlier } from '../api/quantities';
import { addsUp, formatRunningTime } from '../query/lead';
import { formatChange, formatShare, formatValue, rateUnit, tableUnit } from '../query/units';
import type { Line, SelectionChart } from '../state/chart';
import { href } from '../state/location';
import { type Choice, carriedParams, withLabel, writeQuery } from '../state/selection';
import { SAME } from '../state/sides';
import { Listed } from './estimate';
import { type Column, FunctionTable } from './function-table';
import { Swatch } from './legend';
import { colorsOf } from './timeline';

/** The time of a value that lacks a part of the range, if others ran beside it. Versions that follow each other have none. */
function sharedTime(line: Line, { lines, rest, range }: SelectionChart) {
  const start = Math.max(line.summary.firstTime, range.start);
  const end = Math.min(line.summary.lastTime, range.end);
  const isBeside = (other: Line | undefined) =>
    other &&
    other !== line &&
    Math.min(other.summary.lastTime, end) - Math.max(other.summary.firstTime, start) > (end - start) / 2;
  return isIncomplete(line.summary) && [...lines, rest].some(isBeside) && { from: String(start), until: String(end) };
}

function Links({ choice, chart, line }: { choice: Choice; chart: SelectionChart; line: Line }) {
  const name = chart.group;
  const value = line.name;
  const it = { ...carriedParams(), query: writeQuery(withLabel(choice, name, '=', value)) };
  const sides = {
    ...it,
    ...sharedTime(line, chart),
    leftQuery: writeQuery(withLabel(choice, name, '!=', value)),
    against: SAME,
  };
  return (
    <span class="actions">
      <a href={href('explore', it)} data-page aria-label={`Flame graph of ${value}`}>
        Flame graph
      </a>
      <a href={href('diff', sides)} data-page aria-label={`Compare ${value} with the others`}>
        Compare
      </a>
    </span>
  );
}

interface Props {
  chart: SelectionChart;
  choice: Choice;
  /** So many values have a line in the chart above, and its colour here. */
  drawn: number;
  outliers: readonly Outlier[];
}

/** The values of a label by what they cost, with ways to look closer at each. */
export function LabelTable({ chart, choice, drawn, outliers }: Props) {
  const { lines, rest, total, type, group } = chart;
  const colors = colorsOf(lines.slice(0, drawn));
  const periodLeads = addsUp(group);
  const lead = !type.cumulative ? 'latest' : periodLeads ? 'mean' : 'running';
  const numeric = (
    id: string,
    title: string,
    key: (line: Line) => number,
    cell: (value: number, line: Line) => ComponentChildren,
  ) => ({
    id,
    title,
    numeric: true,
    minor: id !== lead,
    key,
    cell: (line: Line) => cell(key(line), line),
  });
  const summaries = lines.map(({ summary }) => summary);
  const column = (id: string, title: string, field: 'amount' | 'deviation' | 'highest' | 'perInstance') => {
    const values = summaries.map((summary) => summary[field]);
    const unit = tableUnit(field === 'amount' ? type.unit : rateUnit(type), values);
    const cell = (value: number, { summary: { isEstimate } }: Line) => formatValue(value, { ...unit, isEstimate });
    return { ...numeric(id, title, (line) => line.summary[field], cell), unit };
  };
  const means = summaries.flatMap((one) => (one.isShortRun ? [] : [one.rangeMean, ...(periodLeads ? [] : [one.mean])]));
  const meanUnit = tableUnit(rateUnit(type), means);
  const meanCell = (value: number, { summary }: Line) => {
    if (value < 0) return '';
    if (summary.isShortRun) return <span class="quiet">short run</span>;
    return <Listed summary={summary} type={type} unit={meanUnit} value={value} />;
  };
  const mean = (id: string, title: string, key: (line: Line) => number) => ({
    ...numeric(id, title, key, meanCell),
    unit: meanUnit,
  });
  const share = (value: number) => formatShare(value, 1);
  const againstAll = (cost: number) => formatChange(total.summary.perInstance, cost);
  const columns: Column<Line>[] = [
    {
      id: 'value',
      title: group,
      key: (line) => line.name,
      cell: (line) => (
        <span class="row label-value">
          <Swatch color={colors[lines.indexOf(line)]} />
          <span class="label-name">{line.name}</span>
          {!periodLeads && countsGaps(line.summary) && <span class="quiet">ran {formatRunningTime(line.summary)}</span>}
          {outliers
            .filter(({ name }) => name === line.name)
            .map(({ factor }) => (
              <b key={factor} class="grew outlier" title="Against the median of those that ran at the same time">
                outlier, {formatChange(1, factor)}
              </b>
            ))}
        </span>
      ),
    },
    ...(type.cumulative ? [] : [mean('latest', 'Latest', (line) => line.latest ?? -1)]),
    ...(periodLeads ? [] : [mean('running', 'While it ran', (line) => line.summary.mean)]),
    mean('mean', 'Over the period', (line) => line.summary.rangeMean),
    numeric('share', 'Share of the period', (line) => line.summary.share, share),
    ...(type.cumulative ? [column('total', 'Total', 'amount')] : []),
    column('deviation', 'Standard deviation', 'deviation'),
    column('most', 'Highest', 'highest'),
    column('each', 'Per instance', 'perInstance'),
    numeric('off', 'Against the mean instance', (line) => line.summary.perInstance, againstAll),
    numeric('coverage', 'Coverage', (line) => line.summary.coverage, share),
    {
      id: 'open',
      title: 'Open',
      cell: (line) => line.labels[group] !== undefined && <Links choice={choice} chart={chart} line={line} />,
    },
  ];
  return (
    <div class="label-table">
      <FunctionTable
        caption={`Values of ${group} by cost`}
        rows={lines}
        columns={columns}
        name={(line) => line.name}
        noun="values"
        param="sort"
        defaultSort={`-${lead}`}
        search=""
      />
      {rest && (
        <p class="quiet pad rest">
          {rest.name}: {share(rest.summary.share)}, <Listed summary={rest.summary} type={type} />. Add a filter to list
          them.
        </p>
      )}
    </div>
  );
}
