/** `querier.v1.QuerierService`: what can be read, in the shapes that the pages use. */

import { type FlameGraph, fromLevels, type Levels, weighted } from '../flame/graph';
import type { FunctionOrigin } from '../flame/kinds';
import { type ProfileType, profileType, sumOf } from '../query/profile-type';
import { MINUTE, type Period, type Range } from '../query/time';
import type { ComparisonReport, LineReport, MissingNames } from './answers';
import type { Client } from './client';
import { type Comparison, readComparison } from './comparison';
import { fields, type Labels, labels, list, number, string } from './decode';
import { type Lines, readLines } from './lines';
import { type Quantities, readOutlier, readQuantities, readSummary, type SeriesSummary } from './quantities';
import { readSandwich, type Sandwich } from './sandwich';

const QUERIER = 'querier.v1.QuerierService/';
/** Functions of one name get labels, such as `load (orders.py)`. */
const WITH_FILES = { withFiles: true };

export interface Selection {
  /** A full id, or a word such as `cpu`. */
  type: string;
  /** For a word: the full id of the type that gives the unit. */
  storedType?: string;
  /** A selector as text: `{a="b"}`. */
  selector: string;
  range: Range;
  filter?: FrameFilter | undefined;
  /** Names from the root to the frame whose stacks count alone. */
  callSite?: readonly string[] | undefined;
  profiles?: readonly string[] | undefined;
  spans?: readonly string[] | undefined;
  traces?: readonly string[] | undefined;
  /**
   * Graphs and tables weight each profile as the timeline does, and hold the mean of all instances, that of one, or the
   * area under the timeline. `auto` is that area for a short run, and else the mean. By default they hold the stored sums
   * of the profiles that start in the range.
   */
  values?: Values['values'] | 'auto';
}

/** The meaning of the values of a graph or a table. */
export interface Values {
  values: 'mean' | 'perInstance' | 'sum' | undefined;
  isEstimate: boolean;
  isShortRun: boolean;
}

export function typeFields({ id, storedId }: ProfileType): Pick<Selection, 'type' | 'storedType'> {
  return { type: id, ...(id !== storedId && { storedType: storedId }) };
}

export function typeOf({ type, storedType }: Selection): ProfileType {
  return storedType && storedType !== type ? sumOf(type, storedType) : profileType(type);
}

/** The functions that a stack must hold, or must not, for it to count. */
export interface FrameFilter {
  include?: readonly string[];
  exclude?: readonly string[];
  includeRegex?: readonly string[];
  excludeRegex?: readonly string[];
}

export interface Exemplar {
  profile: string;
  span: string;
  trace: string;
  value: number;
  time: number;
  labels: Labels;
}

export interface QuantityOptions {
  /** Milliseconds. Without a step the answer has summaries and no points. */
  step?: number;
  /** The label, or the labels, that tell series apart. */
  group?: string | readonly string[];
  /** So many values of the label are listed, and `pointsLimit` of them with their points. */
  limit?: number;
  pointsLimit?: number;
  exemplars?: boolean;
  /** Gives the series of a gauge their latest value. */
  latest?: boolean;
  trendBounds?: boolean;
  outliers?: boolean;
}

export interface MergedGraph extends FlameGraph {
  meaning: Values;
  /** The summary of the selection, if the graph is weighted. */
  summary: SeriesSummary | undefined;
  /** At most this part of the total is attributed to wrong stacks. Sums are exact. */
  weightError: number;
}

export interface FunctionRow {
  name: string;
  self: number;
  total: number;
}

export interface FunctionTable {
  meaning: Values;
  total: number;
  totalFunctions: number;
  rows: FunctionRow[];
}

export interface HeatmapSlot {
  time: number;
  /** The lower edge of each bucket of values. */
  edges: number[];
  counts: number[];
  exemplars: Exemplar[];
}

function stackTraceSelector({ callSite, filter }: Selection): object | undefined {
  const lists = Object.entries(filter ?? {}).filter(([, patterns]) => patterns.length > 0);
  if (!callSite?.length && lists.length === 0) return undefined;
  return {
    ...(callSite?.length && { callSite: callSite.map((name) => ({ name })) }),
    ...(lists.length > 0 && { frameFilter: Object.fromEntries(lists) }),
  };
}

/** Calls without weights see only the profiles that start in their range, and a shorter one than this may have none. */
const SHORTEST_LOOKUP = 10 * MINUTE;

export function lookup({ start, end }: Period): Period {
  return { start: Math.min(start, end - SHORTEST_LOOKUP), end };
}

/** Whether a selection is of single requests, whose cost is an amount and no rate. */
export const isRequest = ({ spans, traces }: Selection) => Boolean(spans?.length || traces?.length);

export function narrowsStacks({ filter = {}, callSite = [] }: Selection): boolean {
  return [callSite, ...Object.values(filter)].some((names) => names.length > 0);
}

/** Whether the only filter of stacks is the name of one function. */
export function isOfOneFunction({ filter = {}, callSite = [] }: Selection): boolean {
  return filter.include?.length === 1 && [callSite, ...Object.values(filter)].flat().length === 1;
}

/** The selection narrowed to the stacks that have a function. */
export function withFunction(selection: Selection, name: string): Selection {
  const { filter } = selection;
  return { ...selection, filter: { ...filter, include: [...new Set([...(filter?.include ?? []), name])] } };
}

/** A selection for the calls whose range ends before `end`, as a range of the UI does. */
function select(selection: Selection): Record<string, unknown> {
  const stacks = stackTraceSelector(selection);
  return {
    profileTypeID: selection.type,
    labelSelector: selection.selector,
    start: selection.range.start,
    end: selection.range.end,
    ...(stacks && { stackTraceSelector: stacks }),
    ...(selection.profiles?.length && { profileIdSelector: selection.profiles }),
    ...(selection.spans?.length && { spanSelector: selection.spans }),
    ...(selection.traces?.length && { traceIdSelector: selection.traces }),
  };
}

/** A selection for Pyroscope's calls, whose range includes `end`. */
export function selectMerge(selection: Selection): Record<string, unknown> {
  // The profile of a request starts before the request does.
  const { start, end } = isRequest(selection) ? lookup(selection.range) : selection.range;
  return { ...select(selection), start, end: end - 1 };
}

/** A selection with its weights, as the graphs, the tables and the files of a page ask for it. */
function selectStacks(selection: Selection): Record<string, unknown> {
  if (selection.values) return { ...select(selection), weighted: true };
  return { ...selectMerge(selection), aggregation: 'TIME_SERIES_AGGREGATION_TYPE_SUM' };
}

function levels(value: unknown): Levels {
  const graph = fields(value);
  return {
    names: list(graph.names, string),
    levels: list(graph.levels, (level) => list(fields(level).values, number)),
  };
}

function exemplar(value: unknown): Exemplar {
  const e = fields(value);
  return {
    profile: string(e.profileId),
    span: string(e.spanId),
    trace: string(e.traceId),
    value: number(e.value),
    time: number(e.timestamp),
    labels: labels(e.labels),
  };
}

/** Merged stacks. The integers of the answer, times `scale`, are the values that the selection asks for. */
interface Merged {
  answer: Record<string, unknown>;
  summary: SeriesSummary;
  meaning: Values;
  scale: number;
}

function graphOf({ answer, summary, meaning, scale }: Merged): MergedGraph {
  const graph = fromLevels(levels(answer.flamegraph), 'single');
  return {
    ...(meaning.values ? weighted(graph, scale) : graph),
    meaning,
    summary: meaning.values && summary,
    weightError: number(fields(answer.quantity).weightError),
  };
}

function tableOf({ answer, meaning, scale }: Merged): FunctionTable {
  const table = fields(answer.functions);
  return {
    meaning,
    total: number(table.total) * scale,
    totalFunctions: number(table.totalFunctions),
    rows: list(table.functions, (row) => {
      const f = fields(row);
      return { name: string(f.name), self: number(f.self) * scale, total: number(f.total) * scale };
    }),
  };
}

interface GraphOptions {
  maxNodes: number;
  maxFunctions: number;
  origins: boolean;
  /** The series of a weighted graph in which the server looks for outliers. The step is in seconds. */
  groups?: { groupBy: readonly string[]; step: number; limit: number; outliers: true } | undefined;
}

interface CompareOptions {
  limit: number;
  search?: string;
  functions?: readonly string[];
}

export function readOrigin(value: unknown): FunctionOrigin {
  const origin = fields(value);
  return {
    name: string(origin.name),
    kind: string(origin.kind),
    library: string(origin.library),
    file: string(origin.file),
    isKindInferred: origin.isKindInferred === true,
    total: number(origin.total),
  };
}

export class Querier {
  constructor(private readonly client: Client) {}

  private ask(method: string, message: unknown, signal?: AbortSignal): Promise<unknown> {
    return this.client.call(QUERIER + method, message, signal);
  }

  private async merge(selection: Selection, options: object, signal?: AbortSignal): Promise<Merged> {
    const body = await this.ask('SelectMergeStacktraces', { ...selectStacks(selection), ...options }, signal);
    const answer = fields(body);
    const quantity = fields(answer.quantity);
    const summary = readSummary(quantity.summary);
    const mean = number(quantity.scale);
    const sum = (mean * summary.amount) / (summary.mean || 1);
    const scales = { mean, perInstance: number(quantity.scalePerInstance), sum };
    const values = selection.values === 'auto' ? (summary.isShortRun ? 'sum' : 'mean') : selection.values;
    const meaning: Values = { values, isEstimate: summary.isEstimate, isShortRun: summary.isShortRun };
    return { answer, summary, meaning, scale: values ? scales[values] : 1 };
  }

  async flameGraph(selection: Selection, maxNodes: number, signal?: AbortSignal): Promise<MergedGraph> {
    return graphOf(await this.merge(selection, { maxNodes, ...WITH_FILES }, signal));
  }

  /** A graph without labels, for other programs and for the regular expressions of filters. */
  async graphByName(selection: Selection, maxNodes: number, signal?: AbortSignal): Promise<MergedGraph> {
    return graphOf(await this.merge(selection, { maxNodes }, signal));
  }

  async functions(selection: Selection, limit: number, signal?: AbortSignal): Promise<FunctionTable> {
    return tableOf(
      await this.merge(selection, { format: 'PROFILE_FORMAT_FUNCTIONS', maxNodes: limit, ...WITH_FILES }, signal),
    );
  }

  /** Both are made of one merge. `origins` and `outliers` are empty unless they are asked for. */
  async graphAndTable(selection: Selection, options: GraphOptions, signal?: AbortSignal) {
    const merged = await this.merge(selection, { ...options, ...WITH_FILES }, signal);
    const outliers = list(fields(merged.answer.quantity).outliers, readOutlier);
    return {
      graph: graphOf(merged),
      table: tableOf(merged),
      origins: list(merged.answer.origins, readOrigin),
      outliers,
    };
  }

  /** `origins` is empty unless it is asked for. */
  async sandwich(
    selection: Selection,
    name: string,
    { maxNodes, origins }: { maxNodes: number; origins: boolean },
    signal?: AbortSignal,
  ): Promise<Sandwich & { meaning: Values; summary: SeriesSummary; origins: FunctionOrigin[] }> {
    const options = { format: 'PROFILE_FORMAT_SANDWICH', sandwichFunction: name, maxNodes, ...WITH_FILES };
    const { answer, meaning, summary, scale } = await this.merge(selection, { ...options, origins }, signal);
    return {
      ...readSandwich(name, answer.sandwich, scale),
      meaning,
      summary,
      origins: list(answer.origins, readOrigin),
    };
  }

  /** The file is empty if no sample matches. */
  file(selection: Selection, format: 'pprof' | 'dot'): Promise<Blob> {
    return this.client.download('api/v1/export', { selection: selectStacks(selection), format });
  }

  async lines(selection: Selection, name: string, signal?: AbortSignal, onlyLargest = false): Promise<Lines> {
    const body = { selection: select(selection), function: name, onlyLargest };
    return readLines(await this.client.call<LineReport>('api/v1/lines', body, signal));
  }

  missingNames(selection: Selection, signal?: AbortSignal): Promise<MissingNames> {
    return this.client.call('api/v1/debuginfo/missing', { selection: select(selection) }, signal);
  }

  /** `search` and `functions` narrow the rows before `limit` does. */
  async compare(left: Selection, right: Selection, options: CompareOptions, signal?: AbortSignal): Promise<Comparison> {
    return readComparison(await this.comparisonReport(left, right, options, undefined, signal));
  }

  /** Both are made of the same merges. `origins` are missing if the server cannot tell them all. */
  async compareWithGraph(left: Selection, right: Selection, limit: number, maxNodes: number, signal?: AbortSignal) {
    const { graph, ...report } = await this.comparisonReport(left, right, { limit }, { maxNodes }, signal);
    if (!graph) throw new Error('The comparison has no graph.');
    const sums = fromLevels(graph, 'difference');
    const origins = graph.origins?.map((origin): FunctionOrigin => ({ ...origin, kind: origin.kind ?? 'unknown' }));
    return { comparison: readComparison(report), sums, origins };
  }

  private comparisonReport(
    left: Selection,
    right: Selection,
    options: CompareOptions,
    graph: { maxNodes: number } | undefined,
    signal?: AbortSignal,
  ): Promise<ComparisonReport> {
    const body = { left: { ...select(left), ...WITH_FILES }, right: select(right), ...options, graph };
    return this.client.call<ComparisonReport>('api/v1/compare', body, signal);
  }

  async quantities(selection: Selection, options: QuantityOptions, signal?: AbortSignal): Promise<Quantities> {
    const { step, group, latest, ...others } = options;
    const type = typeOf(selection);
    const message = {
      ...select(selection),
      ...others,
      ...(step && { step: step / 1000 }),
      ...(group && { groupBy: [group].flat() }),
      ...(latest && !type.cumulative && { latest }),
    };
    return readQuantities(type, await this.ask('SelectQuantities', message, signal));
  }

  async heatmap(selection: Selection, spans: boolean, signal?: AbortSignal): Promise<HeatmapSlot[]> {
    const kind = spans ? 'SPAN' : 'INDIVIDUAL';
    const message = {
      ...selectMerge(selection),
      step: selection.range.step / 1000,
      queryType: `HEATMAP_QUERY_TYPE_${kind}`,
      exemplarType: `EXEMPLAR_TYPE_${kind}`,
    };
    const body = await this.ask('SelectHeatmap', message, signal);
    return list(fields(body).series, fields).flatMap((series) =>
      list(series.slots, (one) => {
        const slot = fields(one);
        return {
          time: number(slot.timestamp),
          edges: list(slot.yMin, number),
          counts: list(slot.counts, number),
          exemplars: list(slot.exemplars, exemplar),
        };
      }),
    );
  }

  /** Distinct combinations of the labels named. */
  async labelSets(
    names: readonly string[],
    range: Range,
    matchers: readonly string[],
    signal?: AbortSignal,
  ): Promise<Labels[]> {
    const message = { labelNames: names, matchers, ...lookup(range) };
    const body = await this.ask('Series', message, signal);
    return list(fields(body).labelsSet, (set) => labels(fields(set).labels));
  }

  async labelNames(selector: string, range: Range, signal?: AbortSignal): Promise<string[]> {
    const message = { matchers: [selector], ...lookup(range) };
    const body = await this.ask('LabelNames', message, signal);
    return list(fields(body).names, string);
  }

  async labelValues(name: string, selector: string, range: Range, signal?: AbortSignal): Promise<string[]> {
    const message = { name, matchers: [selector], ...lookup(range) };
    const body = await this.ask('LabelValues', message, signal);
    return list(fields(body).names, string);
  }

  /** Whether the tenant has any data, and from when to when. */
  async stored(signal?: AbortSignal): Promise<{ any: boolean; oldest: number; newest: number }> {
    const body = fields(await this.ask('GetProfileStats', {}, signal));
    return {
      any: body.dataIngested === true,
      oldest: number(body.oldestProfileTime),
      newest: number(body.newestProfileTime),
    };
  }
}
