import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import { missing } from '../api/client';
import { markedTitle } from '../api/marks';
import { isIncomplete, isOneProfile, type Outlier, type SeriesSummary } from '../api/quantities';
import type { MergedGraph, Selection } from '../api/querier';
import { isEmpty } from '../flame/graph';
import type { CodeOf } from '../flame/kinds';
import { MAX_MISPLACED_SHARE } from '../query/constants';
import { includesWaiting, type ProfileType, shortTypeOf } from '../query/profile-type';
import { formatNanos, formatRate, formatShare, formatValue } from '../query/units';
import { instancesWithGraph } from '../state/glance';
import { comesWithGraph, kindsOf, useKinds } from '../state/kinds';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { defaultNodes, isNamedRun, look } from '../state/look';
import { formatPath } from '../state/path';
import { querier } from '../state/session';
import { Estimate } from './estimate';
import { ExportMenu } from './export-menu';
import { Functions, MOST_FUNCTIONS } from './functions';
import { GraphFunctions } from './graph-functions';
import { GraphPanel } from './graph-panel';
import { Marks } from './marks';
import { Answer } from './notices';
import { OwnCode } from './own-code';
import { details } from './side-summary';
import { hasSums, Sums, unitOfValues } from './sums';
import { UnnamedFrames } from './unnamed-frames';

const NODES = [1024, 8192, 16384, 65536, 262144];

interface Props {
  selection: Selection;
  question: string;
  type: ProfileType;
  /** The name of the graph, for labels and file names. */
  name: string;
  /** The name of the card. */
  title?: string;
  /** False where the page already has the sum. */
  headline?: boolean;
  /** Follows the headline. It gets the outliers, which come with the graph. */
  glance?: ((outliers: readonly Outlier[]) => ComponentChildren) | undefined;
  /** Stands above the own code and the table. */
  findings?: ComponentChildren;
  /** Replaces the own code in the line above the graph. */
  lead?: ComponentChildren;
  /** The content of the side panel for a function. Without it, a function opens in place of the graph. */
  details?(name: string, kinds: CodeOf | undefined): ComponentChildren;
  /** Explains a graph without samples. */
  empty?: ComponentChildren;
  /** Gets the sender's own title for the type, if it has one. */
  onTitle?(title: string | undefined): void;
}

const isOfRun = ({ summary }: MergedGraph, selection: Selection) =>
  summary !== undefined && !selection.profiles?.length && (summary.isShortRun || isOneProfile(summary) || isNamedRun());

function meanWords(summary: SeriesSummary, type: ProfileType, isRun: boolean) {
  if (!isRun) return 'on average';
  return !type.cumulative && isOneProfile(summary) ? 'in one snapshot' : 'while it ran';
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

/** The mean and the sum, with the one first that the graph has. */
function Headline({ graph, type, selection }: { graph: MergedGraph; type: ProfileType; selection: Selection }) {
  const { summary } = graph;
  if (summary?.coverage === 0) return null;
  const rates = graph.meaning.values === 'mean';
  const sum = Math.round(summary ? summary.amount : graph.total);
  const [Mean, Sum] = rates ? (['h2', 'span'] as const) : (['span', 'h2'] as const);
  const isRun = isOfRun(graph, selection);
  const hasLength = summary && isRun && !summary.marks.some(({ id }) => id === 'guessed-duration');
  const total = type.cumulative && (
    <div class="sum" data-total={sum}>
      <Sum>{formatValue(sum, type.unit)}</Sum>{' '}
      {hasLength ? `${type.title} in a run of ${formatNanos(summary.coveredSeconds * 1e9)}` : 'in total'}
    </div>
  );
  return (
    <>
      {!rates && total}
      {summary && (
        <div class="mean">
          <Mean>{formatRate(summary.mean, type)}</Mean>{' '}
          {includesWaiting(type) && (shortTypeOf(type) === 'wall' ? 'running or waiting ' : 'waiting ')}
          {meanWords(summary, type, isRun)}
          {/* The processes of a run are no instances of a service. Like one profile, it does not cover the range. */}
          {!isRun && details(summary, type, isIncomplete(summary) && !selection.profiles?.length)}
        </div>
      )}
      {rates && total}
      {summary?.isEstimate && (
        <Estimate
          measured={
            type.cumulative
              ? formatValue(summary.measuredAmount, type.unit)
              : formatRate((summary.mean * summary.measuredAmount) / summary.amount, type)
          }
        />
      )}
    </>
  );
}

/** The merged profile of a selection. */
export function GraphCard({
  selection,
  question,
  type,
  name,
  title: cardTitle = 'Flame graph',
  headline = true,
  glance,
  findings,
  lead,
  details: detailsOf,
  empty,
  onTitle,
}: Props) {
  const { params } = location.value;
  const nodes = defaultNodes();
  const answer = useLoad(`${question} ${nodes}`, async (signal) => {
    const options = {
      maxNodes: nodes,
      maxFunctions: MOST_FUNCTIONS,
      origins: comesWithGraph(selection),
      groups: glance && instancesWithGraph(selection),
    };
    const { graph, table, origins, outliers } = await querier.graphAndTable(selection, options, signal);
    const kinds = origins.length > 0 ? kindsOf(origins) : undefined;
    return { graph, table, outliers, kinds, shown: selection, lacks: missing.get(signal) };
  });
  const withoutKinds = answer.stale || answer.data?.kinds ? undefined : answer.data?.graph;
  const laterKinds = useKinds([answer.data?.shown ?? selection], withoutKinds);
  const kinds = answer.data?.kinds ?? laterKinds;
  const title = markedTitle([answer.data?.graph.summary]);
  useEffect(() => {
    onTitle?.(title);
    return () => onTitle?.(undefined);
  }, [title, onTitle]);
  const add = (param: 'keep' | 'hide') => (fn: string) => set({ [param]: [...params.getAll(param), fn], focus: null });
  const open = (fn: string) => set({ fn, panel: null });
  const ownCode = (graph: MergedGraph, isShort = false) =>
    kinds &&
    !look().arrangement.own && (
      <OwnCode graph={graph} kinds={kinds} unit={unitOfValues(graph.meaning, type)} isShort={isShort} />
    );
  return (
    <section class="card" aria-label={cardTitle}>
      <Answer of={answer}>
        {({ graph, table, outliers, shown, lacks }) =>
          empty && isEmpty(graph) ? (
            empty
          ) : (
            <>
              <header class="card-head">
                {headline && <Headline graph={graph} type={type} selection={shown} />}
                <Marks of={[graph.summary]} />
                {glance?.(outliers)}
                {graph.weightError > MAX_MISPLACED_SHARE && (
                  <span class="warning">Up to {formatShare(graph.weightError, 1)} may belong to other stacks.</span>
                )}
              </header>
              <UnnamedFrames graph={graph} selection={shown} />
              <GraphPanel
                graph={graph}
                kinds={kinds}
                selection={shown}
                isRun={isOfRun(graph, shown)}
                unit={unitOfValues(graph.meaning, type)}
                label={`Flame graph of ${name}: ${type.title}`}
                details={detailsOf && ((fn) => detailsOf(fn, kinds))}
                lead={lead || ownCode(graph, true)}
                actions={{
                  ...(detailsOf ? { enlarge: open } : { sandwich: open }),
                  keep: add('keep'),
                  hide: add('hide'),
                }}
                table={(text) =>
                  kinds && look().arrangement.own ? (
                    <GraphFunctions
                      graph={graph}
                      unit={unitOfValues(graph.meaning, type)}
                      search={text}
                      kinds={kinds}
                    />
                  ) : (
                    <Functions whole={table} selection={shown} type={type} search={text} kinds={kinds} />
                  )
                }
                onDetail={(path) =>
                  set({ at: formatPath(path), nodes: String(Math.min(NODES.at(-1) ?? nodes, nodes * 8)) })
                }
                summary={
                  <>
                    {findings}
                    {ownCode(graph)}
                  </>
                }
                display={
                  <>
                    {hasSums(selection, type) && <span class="quiet">Values</span>}
                    <Sums selection={selection} type={type} meaning={graph.meaning} />
                    <span class="quiet">Detail</span>
                    <Detail nodes={nodes} />
                  </>
                }
                tools={(picture) => (
                  <ExportMenu
                    graph={graph}
                    selection={shown}
                    unit={unitOfValues(graph.meaning, type)}
                    title={`${name}, ${type.title}`}
                    lacks={lacks}
                    picture={picture}
                  />
                )}
              />
            </>
          )
        }
      </Answer>
    </section>
  );
}
