/** Makes files of what a page shows, with the same range, weights and sides. */

import { missing } from './api/client';
import { type Selection, typeOf } from './api/querier';
import { describeNode } from './components/describe';
import type { Picture } from './components/graph-panel';
import { changesCsv, functionsCsv } from './flame/csv';
import { collapsed, speedscope } from './flame/export';
import { type FunctionValue, functionsOf } from './flame/functions';
import type { FlameGraph } from './flame/graph';
import { type PictureOptions, png, svg } from './flame/picture';
import { type Found, search } from './flame/search';
import { formatPeriod } from './query/time';
import { formatShare, formatSides, formatValue, type Unit } from './query/units';
import { defaultNodes, look } from './state/look';
import { querier, scheme, utc } from './state/session';

/** Lists of functions are exported whole, up to what the server sends at all. */
const MOST_FUNCTIONS = 1_000_000;
const MOST_CHANGES = 10_000;
const MIN_PICTURE_WIDTH = 1200;

export interface Shown {
  graph: FlameGraph;
  /** The graph as it is arranged. Pictures show that, and other files hold the real stacks. */
  picture: Picture;
  /** Absent for graphs that are not from a query. */
  selection?: Selection;
  /** Of a difference: the selection that the other is compared with. */
  baseline?: Selection;
  /** Of a graph without a selection: the functions of its stacks before they were truncated. */
  functions?: readonly FunctionValue[] | undefined;
  /** That of the values of the graph. */
  unit: Unit;
  title: string;
  /** Set if the graph is from a partial answer. */
  lacks?: string | undefined;
}

const ENDINGS = {
  png: 'png',
  svg: 'svg',
  pprof: 'pb.gz',
  collapsed: 'collapsed.txt',
  speedscope: 'speedscope.json',
  dot: 'dot',
  csv: 'csv',
};

export type Form = keyof typeof ENDINGS;

const markOf = (lacks: string | undefined) =>
  lacks === undefined ? undefined : `[incomplete: lacks ${lacks || 'some data'}]`;

/** Asks the server, and adds the mark of a partial answer. */
async function withMark<T>(ask: (signal: AbortSignal) => Promise<T>) {
  const { signal } = new AbortController();
  const data = await ask(signal);
  return { data, mark: markOf(missing.get(signal)) };
}

function describeSelection(selection: Selection): string {
  const { type, selector, range, filter = {}, callSite = [], profiles = [], spans = [], traces = [] } = selection;
  const expressions = (all: readonly string[] = []) => all.map((one) => `/${one}/`);
  const conditions = [
    ['with', [...(filter.include ?? []), ...expressions(filter.includeRegex)]],
    ['without', [...(filter.exclude ?? []), ...expressions(filter.excludeRegex)]],
    ['below', callSite.slice(-1)],
    ['profile', profiles],
    ['span', spans],
    ['trace', traces],
  ] as const;
  const words = conditions.flatMap(([word, names]) => names.map((name) => `${word} ${name}`));
  return [formatPeriod(range, utc.value), type + selector, ...words].join(', ');
}

function describeSides({ selection, baseline }: Shown): string[] {
  if (!selection) return [];
  if (!baseline) return [describeSelection(selection)];
  return [`Before: ${describeSelection(baseline)}`, `After: ${describeSelection(selection)}`];
}

function describeTotal({ total, difference }: FlameGraph, unit: Unit): string {
  return difference ? formatSides(difference.leftTotal, difference.rightTotal, unit) : formatValue(total, unit);
}

function describeFrame(graph: FlameGraph, unit: Unit, node: number): string {
  const [name, ...facts] = describeNode(graph, unit, node);
  const sides = graph.difference;
  if (sides) {
    const before = formatShare(sides.left[node] ?? 0, sides.leftTotal);
    const after = formatShare(sides.right[node] ?? 0, sides.rightTotal);
    facts.push(`${before} → ${after} of the total`);
  }
  return `${name}: ${facts.join(', ')}`;
}

function describeSearch(graph: FlameGraph, found: Found | undefined): string[] {
  return found ? [`Search for ${look().search.trim()}: ${formatShare(found.value, graph.total)}`] : [];
}

function pictureOptions(shown: Shown): PictureOptions {
  const { graph, focus, colorBy } = shown.picture;
  const found = search(graph, look().search);
  return {
    width: Math.max(MIN_PICTURE_WIDTH, window.innerWidth),
    colorBy,
    scheme: scheme.value,
    upwards: look().upwards,
    focus,
    found,
    heading: [
      [markOf(shown.lacks), `${shown.title}: ${describeTotal(graph, shown.unit)}`].filter(Boolean).join(' '),
      ...describeSides(shown),
      ...describeSearch(graph, found),
    ],
    describe: (node) => describeFrame(graph, shown.unit, node),
  };
}

/** Files of stacks have no unit for a rate, so they hold its amount. Their names have no labels. */
async function stacks({ graph, selection }: Shown) {
  if (!selection) return { data: graph, mark: undefined };
  const amounts: Selection =
    selection.values && typeOf(selection).cumulative ? { ...selection, values: 'sum' } : selection;
  return withMark((signal) => querier.graphByName(amounts, defaultNodes(), signal));
}

async function csv({ graph, selection, baseline, functions, unit }: Shown): Promise<string[]> {
  if (!selection) {
    const rows = functions ?? functionsOf(graph);
    if (!graph.difference) return functionsCsv(rows, unit);
    const changes = rows.map(({ name, leftSelf, rightSelf, left, right }) => ({
      name,
      self: { before: leftSelf, after: rightSelf },
      total: { before: left, after: right },
    }));
    return changesCsv(changes, unit);
  }
  if (baseline) {
    // A search also finds the functions that the table folds into their causes.
    const options = { limit: MOST_CHANGES, search: '.' };
    const { data, mark } = await withMark((signal) => querier.compare(baseline, selection, options, signal));
    return changesCsv(data.rows, unit, mark);
  }
  const { data, mark } = await withMark((signal) => querier.functions(selection, MOST_FUNCTIONS, signal));
  return functionsCsv(data.rows, unit, mark);
}

async function content(form: Form, shown: Shown): Promise<Blob> {
  const { picture, selection, title, unit } = shown;
  if (form === 'png') return png(picture.graph, pictureOptions(shown));
  if (form === 'svg') return svg(picture.graph, pictureOptions(shown));
  if (form === 'csv') return new Blob(await csv(shown), { type: 'text/csv' });
  if (form === 'collapsed' || form === 'speedscope') {
    const { data, mark } = await stacks(shown);
    if (form === 'collapsed') return new Blob(collapsed(data, mark), { type: 'text/plain' });
    return new Blob(speedscope(data, mark ? `${mark} ${title}` : title, unit), { type: 'application/json' });
  }
  if (!selection) throw new Error('Only queries can be exported in this form.');
  return querier.file(selection, form);
}

/** Lets the browser save a file, and returns its name. */
export async function save(form: Form, shown: Shown): Promise<string> {
  const blob = await content(form, shown);
  if (blob.size === 0) throw new Error('The selection has no samples to export.');
  const link = document.createElement('a');
  link.href = URL.createObjectURL(blob);
  link.download = `${shown.title.replace(/[^\w.-]+/g, '-')}.${ENDINGS[form]}`;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  return link.download;
}
