/** The note above a graph that has native frames without names, and the way to give them names. */

import { useMemo } from 'preact/hooks';
import type { MissingNames, UnnamedBinary } from '../api/answers';
import type { Selection } from '../api/querier';
import type { FlameGraph } from '../flame/graph';
import { hasUnnamed } from '../flame/unnamed';
import { formatShare } from '../query/units';
import { countOf } from '../state/chart';
import { useLoad } from '../state/load';
import { querier, tenant } from '../state/session';
import { FunctionTable } from './function-table';
import { costColumns } from './functions';
import { UploadCommand } from './upload-command';

/** Profilers put memory that is no file in brackets: `[vdso]`, `[kernel.kallsyms]`. */
const isFile = ({ name = '' }: UnnamedBinary) => !/^(\[.*\]|unknown|)$/.test(name);

function advice(binary: UnnamedBinary): string {
  if (!binary.buildId) {
    return isFile(binary)
      ? 'The profiles have no build id, so no upload can match. Link with -Wl,--build-id, and use a profiler that sends the id.'
      : 'Kernel or generated code without a file. Only the profiler can name it.';
  }
  switch (binary.stored) {
    case undefined:
      return 'No file is stored.';
    case 'dynamic-symbols':
      return 'The stored file is stripped and names only exported functions. It needs the unstripped file.';
    case 'partial-dwarf':
      return 'The stored file has incomplete DWARF. Upload it together with its .dwp package or its shared file of dwz.';
    case 'dwarf':
      return 'The stored file has DWARF, but no names for these addresses. To replace it, upload with --force.';
    default:
      return 'The stored file has no names for these addresses. It needs a file with DWARF, built with -g.';
  }
}

function Binary({ binary }: { binary: UnnamedBinary }) {
  return (
    <div class="binary">
      <strong class="name">{binary.name || 'unknown'}</strong>{' '}
      {binary.buildId && <span class="source">{binary.buildId}</span>}
      <p class="quiet">{advice(binary)}</p>
    </div>
  );
}

function Upload({ binaries, uploadsEnabled }: MissingNames) {
  const known = binaries.filter(({ buildId }) => buildId);
  const first = known.find(({ stored }) => stored !== 'dwarf') ?? known[0];
  if (!first) return null;
  if (!uploadsEnabled) return <p>Uploads of debug information are turned off: see the setting debug_info.enabled.</p>;
  return (
    <>
      <p>
        Upload the unstripped binaries of these builds, or their separate debug files. Names appear within 30 s, also in
        older profiles.
      </p>
      <UploadCommand binary={first.name ?? ''} />
    </>
  );
}

interface Props {
  graph: FlameGraph;
  /** The selection of the graph, or of its side. */
  selection: Selection;
  /** The side of a difference. */
  side?: 'left' | 'right';
}

function Note({ selection, side }: Omit<Props, 'graph'>) {
  const { data, error, loading, retry } = useLoad(
    `missing ${JSON.stringify(selection)}`,
    (signal) => querier.missingNames(selection, signal),
    tenant.value,
    { priority: 'side' },
  );
  const title = `Frames without names${side ? ` in ${side === 'left' ? 'Before' : 'After'}` : ''}`;
  if (error) {
    return (
      <p class="unnamed warning">
        {title} cannot be listed: {error.message}{' '}
        <button type="button" class="link" onClick={retry}>
          Try again
        </button>
      </p>
    );
  }
  // The line keeps its place, so that the graph does not move under the pointer.
  if (!data) {
    return (
      <p class="unnamed quiet" aria-busy="true">
        {title}: counting…
      </p>
    );
  }
  // Text formats, such as that of perf script, have such frames as plain names.
  if (data.unnamedTotal === 0) return null;
  return (
    <details class="unnamed" aria-busy={loading}>
      <summary>
        {title} have <b>{formatShare(data.unnamedSelf, data.total)}</b> of the total in their own code, and{' '}
        {formatShare(data.unnamedTotal, data.total)} with their callees. <span class="link">Add names</span>
      </summary>
      <div class="stack costs">
        {data.functionsOnly && <p>The selection is too large to list all binaries. Choose a shorter time range.</p>}
        {data.binaries.length > 0 && (
          <FunctionTable
            caption="Binaries with frames without names"
            rows={data.binaries}
            name={({ buildId = '', name = '' }) => `${name} ${buildId}`}
            param="binaries"
            defaultSort="rank"
            search=""
            noun="binaries"
            columns={[
              {
                id: 'name',
                title: 'Binary and build id',
                key: ({ name = '' }) => name,
                cell: (b) => <Binary binary={b} />,
              },
              ...costColumns(data.binaries, data.total),
            ]}
            footer={
              data.omittedBinaries > 0 && (
                <p class="quiet pad">Not listed: {countOf(data.omittedBinaries, 'cheaper file')}.</p>
              )
            }
          />
        )}
        <Upload {...data} />
      </div>
    </details>
  );
}

/** Asks the server only if the graph has such a frame. */
export function UnnamedFrames({ graph, ...note }: Props) {
  const values = note.side && graph.difference?.[note.side];
  return useMemo(() => hasUnnamed(graph, values), [graph, values]) ? <Note {...note} /> : null;
}
