/** Makes files of what a page shows. */

import { selectMergeProfile } from './api/protobuf';
import type { Selection } from './api/querier';
import { collapsed, type PictureOptions, png, speedscope, svg } from './flame/export';
import { functionsOf } from './flame/functions';
import type { FlameGraph } from './flame/graph';
import type { Unit } from './query/profile-type';
import { client, querier } from './state/session';

/** Lists of functions are exported whole, up to what the server sends at all. */
const MOST_FUNCTIONS = 1_000_000;

interface Shown {
  graph: FlameGraph;
  /** Loads the graph with the stored sums, if `graph` shows levels or costs. */
  sums?(): Promise<FlameGraph>;
  selection?: Selection;
  unit: Unit;
  name: string;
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

function cell(text: string): string {
  // Spreadsheets run what begins like a formula.
  const plain = /^[=+\-@\t\r]/.test(text) ? `'${text}` : text;
  return `"${plain.replaceAll('"', '""')}"`;
}

const sumsOf = async ({ graph, sums }: Shown) => (await sums?.()) ?? graph;

async function csv(shown: Shown): Promise<string[]> {
  const { graph, selection } = shown;
  if (graph.difference) {
    const rows = functionsOf(await sumsOf(shown)).map(
      (f) => `${cell(f.name)},${f.leftSelf},${f.rightSelf},${f.rightSelf - f.leftSelf}\n`,
    );
    return ['function,baseline self,comparison self,change\n', ...rows];
  }
  const rows = selection ? (await querier.functions(selection, MOST_FUNCTIONS)).rows : functionsOf(graph);
  return ['function,self,total\n', ...rows.map((f) => `${cell(f.name)},${f.self},${f.total}\n`)];
}

async function pprof(selection: Selection): Promise<Blob> {
  if (selection.spans?.length)
    throw new Error('The server merges no pprof of single spans. Export collapsed stacks instead.');
  const response = await client.fetch('querier.v1.QuerierService/SelectMergeProfile', {
    method: 'POST',
    headers: { 'Content-Type': 'application/proto' },
    body: selectMergeProfile(selection),
  });
  const stream = (await response.blob()).stream().pipeThrough(new CompressionStream('gzip'));
  return new Response(stream).blob();
}

async function content(form: keyof typeof ENDINGS, shown: Shown, options: PictureOptions): Promise<Blob> {
  const { graph, selection, name, unit } = shown;
  const text = (parts: string[], type = 'text/plain') => new Blob(parts, { type });
  if (form === 'png') return png(graph, options, options.scheme === 'light' ? '#ffffff' : '#1a1e25');
  if (form === 'svg') return text(svg(graph, options), 'image/svg+xml');
  if (form === 'collapsed') return text(collapsed(await sumsOf(shown)));
  if (form === 'speedscope') return text(speedscope(await sumsOf(shown), name, unit), 'application/json');
  if (form === 'csv') return text(await csv(shown), 'text/csv');
  if (!selection) throw new Error('Only queries can be exported in this form.');
  return form === 'pprof' ? pprof(selection) : text([await querier.dot(selection)]);
}

/** Lets the browser save a file, and returns its name. */
export async function save(form: keyof typeof ENDINGS, shown: Shown, options: PictureOptions): Promise<string> {
  const blob = await content(form, shown, options);
  const link = document.createElement('a');
  link.href = URL.createObjectURL(blob);
  link.download = `${shown.name.replace(/[^\w.-]+/g, '-')}.${ENDINGS[form]}`;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  return link.download;
}
