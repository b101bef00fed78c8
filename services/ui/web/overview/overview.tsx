import type { DeployMark } from '../api/answers';
import { markedTitle } from '../api/marks';
import type { Point } from '../api/quantities';
import { type Selection, typeOf } from '../api/querier';
import type { Regression } from '../api/regressions';
import { countsIdleThreads, haveOneMeasure, includesWaiting, measureOf, type ProfileType } from '../query/profile-type';
import { formatSelector } from '../query/selector';
import { HOUR, type Range } from '../query/time';
import { columnUnit, formatValue, rateUnit } from '../query/units';
import { loadChart, type SelectionChart } from '../state/chart';
import { instanceLabel } from '../state/glance';
import { type Loaded, useLoad } from '../state/load';
import { changed, href, location } from '../state/location';
import { loadOwnStacks, withOwnStacks } from '../state/own-stacks';
import { allMatchers, type Choice, selectionOf, writeQuery } from '../state/selection';
import { tenant } from '../state/session';
import { chartedTypes, MEASURES, typesOfMeasure } from './measures';
import { MissingMeasures } from './missing';
import { usePointer } from './pointer';
import { type Axis, Tile } from './tile';

export interface OverviewProps {
  choice: Choice;
  /** The type of the timeline, which gets no small chart. */
  shown: ProfileType;
  timeline: Loaded<SelectionChart>;
  /** A run has one instance, and no settings that would send more measures. */
  isRun: boolean;
  /** The types of the service, once they are known. */
  stored: readonly string[] | undefined;
  range: Range;
  labels: readonly string[];
  deploys: readonly DeployMark[];
  open: readonly Regression[];
}

/** A chart without idle threads reads all stacks of its range, so a longer one counts all threads. */
const LONGEST_FILTERED = 6 * HOUR;

/** A small chart has room for half of the timeline's steps. */
const coarser = (range: Range): Range => ({ ...range, step: 2 * range.step });

async function loadTotal(selection: Selection, signal: AbortSignal) {
  const { start, end } = selection.range;
  const hidesIdle = countsIdleThreads(typeOf(selection)) && end - start <= LONGEST_FILTERED;
  const own = hidesIdle ? await loadOwnStacks([selection], signal) : null;
  return { ...(await loadChart(withOwnStacks(selection, own), { latest: true }, signal)), isOwnCode: own !== null };
}

/** Asks nothing without a type. `timeline` is the range of the timeline. */
function useTotal(choice: Choice, type: ProfileType | undefined, timeline: Range) {
  const range = coarser(timeline);
  const selection = type && selectionOf(choice, type, range);
  return useLoad(
    selection && JSON.stringify(range),
    async (signal) => selection && loadTotal(selection, signal),
    // Points of another step would be drawn with a wrong width.
    `${tenant.value} ${selection?.type}${selection?.selector} ${range.step}`,
    { priority: 'side' },
  );
}

type Total = ReturnType<typeof useTotal>;

function describeAbsence({ data, error }: Loaded<unknown>): string {
  if (error) return 'not available';
  return data ? 'no profiles' : '…';
}

interface TypeProps extends OverviewProps {
  type: ProfileType;
  /** Is set if the overview has already loaded it. */
  total: Total | undefined;
  axis: Axis;
}

function TypeTile({ choice, range, open, type, total: given, axis }: TypeProps) {
  const own = useTotal(choice, given ? undefined : type, range);
  const total = given ?? own;
  const { points = [], summary, latest } = total.data?.total ?? {};
  const unit = { ...rateUnit(type), isEstimate: summary?.isEstimate };
  // A tile has no room for "a minute".
  const format = (value: number) => formatValue(value, includesWaiting(type) ? columnUnit(unit, [value]) : unit);
  const params = changed(location.value.params, {
    query: writeQuery({ ...choice, type: type.id }),
    stacks: countsIdleThreads(type) ? 'own' : null,
    focus: null,
    profile: null,
    at: null,
  });
  return (
    <Tile
      title={markedTitle([summary]) ?? measureOf(type)}
      note={total.data?.isOwnCode ? 'in own code' : latest === undefined ? undefined : 'latest'}
      link={href(location.value.page, params)}
      isBusy={total.loading}
      points={points}
      summary={summary?.coverage ? format(latest ?? summary.mean) : describeAbsence(total)}
      format={format}
      step={total.data?.range.step}
      findings={open.filter((one) => haveOneMeasure(one.type, type) && one.sinceMs < axis.range.end)}
      axis={axis}
    />
  );
}

const formatWhole = (count: number) => Math.round(count).toLocaleString('en');

/** `3`, or `2 to 4`. */
function describeCounts(points: readonly Point[]): string {
  // Instances send at different moments, so the first and the last step may lack some.
  const counts = (points.length > 2 ? points.slice(1, -1) : points).map(({ value }) => value);
  const least = formatWhole(Math.min(...counts));
  const most = formatWhole(Math.max(...counts));
  return least === most ? most : `${least} to ${most}`;
}

/** Its link divides the timeline by instances, or joins them again. */
function InstancesTile({
  chart,
  labels,
  axis,
}: {
  chart: Loaded<SelectionChart | undefined>;
  labels: readonly string[];
  axis: Axis;
}) {
  const { page, params } = location.value;
  const label = instanceLabel(labels);
  const points = (chart.data?.total.points ?? []).map((point) => ({ ...point, value: point.instances }));
  return (
    <Tile
      title="Instances"
      link={label && href(page, changed(params, { group: params.get('group') === label ? null : label, chart: null }))}
      isBusy={chart.loading}
      points={points}
      summary={points.length > 0 ? describeCounts(points) : describeAbsence(chart)}
      format={formatWhole}
      step={chart.data?.range.step}
      axis={axis}
    />
  );
}

/** A small chart of each measure of one service that the timeline does not show. Filters of stacks do not apply to them. */
export function Overview(props: OverviewProps) {
  const { choice, shown, stored = [], deploys } = props;
  const range = coarser(props.range);
  const axis = { range, deploys, pointer: usePointer(range) };
  const all = chartedTypes(stored);
  const types = all.filter((type) => !haveOneMeasure(type, shown));
  // Instances are counted in the first measure, whichever is chosen. Other measures can come from fewer of them.
  const counted = shown.id && types[0] === all[0] ? types[0] : undefined;
  const first = useTotal(choice, counted, props.range);
  const missing = MEASURES.filter((measure) => typesOfMeasure(measure, stored).length === 0);
  // The chosen measure is not known yet, and must not be asked for twice.
  if (!shown.id) return null;
  return (
    <>
      {types.map((type) => (
        <TypeTile key={type.id} {...props} type={type} total={type === counted ? first : undefined} axis={axis} />
      ))}
      {!props.isRun && (
        <>
          <InstancesTile chart={counted ? first : props.timeline} labels={props.labels} axis={axis} />
          <MissingMeasures missing={missing} selector={formatSelector(allMatchers(choice))} range={range} />
        </>
      )}
    </>
  );
}
