import { isIncomplete, type Summary } from '../api/quantities';
import type { Selection } from '../api/querier';
import type { ProfileType } from '../query/profile-type';
import { formatPeriod } from '../query/time';
import { formatRate, formatShare, formatValue } from '../query/units';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { defaultNodes } from '../state/look';
import { formatPath, parsePath } from '../state/path';
import { querier, tenant, utc } from '../state/session';
import { ExportMenu } from './export-menu';
import { Functions } from './functions';
import { GraphPanel } from './graph-panel';
import { Answer } from './notices';
import { details } from './side-summary';
import { StackFilters } from './stack-filters';
import { TraceFilter } from './trace-filter';
import { UnnamedFrames } from './unnamed-frames';

const NODES = [1024, 8192, 16384, 65536, 262144];
/** A smaller part of a graph may be attributed to wrong stacks without a note. */
const NOTABLE_ERROR = 0.02;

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

function Mean({ summary, type, selection }: { summary: Summary; type: ProfileType; selection: Selection }) {
  if (summary.coverage === 0) return null;
  // One profile is not expected to cover the range.
  const coverage = isIncomplete(summary) && !selection.profiles?.length;
  return (
    <div class="mean">
      <h2>{formatRate(summary.mean, type)}</h2> on average{details(summary, type, coverage)}
    </div>
  );
}

/** The mean rate above a graph of sums, which does not wait for it. */
function MeanRate({ selection }: { selection: Selection }) {
  const question = `${tenant.value} mean ${JSON.stringify(selection)}`;
  const { data, error } = useLoad(question, (signal) => querier.quantities(selection, {}, signal), question);
  if (error) return <span class="warning">No average: {error.message}</span>;
  return data ? <Mean summary={data.total.summary} type={data.type} selection={selection} /> : null;
}

/** The merged profile of a selection. */
export function GraphCard({ selection, question, type, name }: Props) {
  const { params } = location.value;
  const nodes = defaultNodes();
  const callSite = parsePath(params.get('at'));
  const answer = useLoad(`${question} ${nodes} ${callSite.join(';')}`, async (signal) => {
    const shown = { ...selection, callSite };
    return { graph: await querier.flameGraph(shown, nodes, signal), shown };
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
        {({ graph, shown }) => (
          <>
            <header class="card-head">
              {graph.summary ? (
                <Mean summary={graph.summary} type={type} selection={shown} />
              ) : (
                <>
                  <MeanRate selection={shown} />
                  <span data-total={graph.total}>{formatValue(graph.total, type.unit)} in total</span>
                </>
              )}
              <span class="quiet">{formatPeriod(shown.range, utc.value)}</span>
              {graph.weightError > NOTABLE_ERROR && (
                <span class="warning">Up to {formatShare(graph.weightError, 1)} may belong to other stacks.</span>
              )}
              {graph.partial && <span class="warning">Some blocks could not be read: this is not everything.</span>}
              <span class="fill" />
              <StackFilters />
              <TraceFilter />
            </header>
            <UnnamedFrames graph={graph} selection={shown} />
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
                    selection={{ ...shown, values: undefined }}
                    {...(shown.values && { sums: () => querier.flameGraph({ ...shown, values: undefined }, nodes) })}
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
