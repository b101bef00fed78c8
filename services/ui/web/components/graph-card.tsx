import type { Selection } from '../api/querier';
import type { ProfileType } from '../query/profile-type';
import { formatPeriod } from '../query/time';
import { formatRate, formatValue, toRate } from '../query/units';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { formatPath, parsePath } from '../state/path';
import { querier, utc } from '../state/session';
import { ExportMenu } from './export-menu';
import { Functions } from './functions';
import { GraphPanel } from './graph-panel';
import { Answer } from './notices';
import { StackFilters } from './stack-filters';
import { TraceFilter } from './trace-filter';

const NODES = [1024, 8192, 16384, 65536, 262144];
const DEFAULT_NODES = 8192;

interface Props {
  selection: Selection;
  question: string;
  type: ProfileType;
  /** The name of the graph, for labels and file names. */
  name: string;
}

function Detail({ nodes }: { nodes: number }) {
  return (
    <select aria-label="Detail" value={String(nodes)} onChange={(e) => set({ nodes: e.currentTarget.value })}>
      {[...new Set([...NODES, nodes])].map((n) => (
        <option key={n} value={String(n)}>
          {n.toLocaleString('en')} frames
        </option>
      ))}
    </select>
  );
}

/** The merged profile of a selection. */
export function GraphCard({ selection, question, type, name }: Props) {
  const { params } = location.value;
  const nodes = Number(params.get('nodes')) || DEFAULT_NODES;
  const callSite = parsePath(params.get('at'));
  const answer = useLoad(`${question} ${nodes} ${callSite.join(';')}`, async (signal) => {
    const graph = await querier.flameGraph({ ...selection, callSite }, nodes, signal);
    return { graph, type, range: selection.range };
  });
  const add = (param: 'keep' | 'hide') => (fn: string) => set({ [param]: [...params.getAll(param), fn], focus: null });
  return (
    <section class="card" aria-label="Flame graph">
      {callSite.length > 0 && (
        <p class="notice">
          Showing only what lies below {callSite.at(-1)}.{' '}
          <button type="button" class="link" onClick={() => set({ at: null, nodes: null, focus: null })}>
            Show everything
          </button>
        </p>
      )}
      <Answer of={answer}>
        {({ graph, type, range }) => (
          <>
            <header class="card-head">
              <h2 data-total={graph.total}>{formatValue(graph.total, type.unit)}</h2>
              <span class="quiet">
                {type.cumulative
                  ? `${formatRate(toRate(graph.total, type, (range.end - range.start) / 1000), type)} on average · `
                  : 'all profiles added up · '}
                {formatPeriod(range, utc.value)}
              </span>
              {graph.partial && <span class="warning">Some blocks could not be read: this is not everything.</span>}
              <span class="fill" />
              <StackFilters />
              <TraceFilter />
            </header>
            <GraphPanel
              graph={graph}
              unit={type.unit}
              label={`Flame graph of ${name}: ${type.title}`}
              actions={{ sandwich: (fn) => set({ fn }), keep: add('keep'), hide: add('hide') }}
              table={(text) => <Functions selection={selection} unit={type.unit} question={question} search={text} />}
              onDetail={(path) =>
                set({ at: formatPath(path), nodes: String(Math.min(NODES.at(-1) ?? nodes, nodes * 8)) })
              }
              tools={(focus) => (
                <>
                  <Detail nodes={nodes} />
                  <ExportMenu
                    graph={graph}
                    selection={{ ...selection, callSite }}
                    unit={type.unit}
                    name={`${name}-${type.title}`}
                    focus={focus}
                  />
                </>
              )}
            />
          </>
        )}
      </Answer>
    </section>
  );
}
