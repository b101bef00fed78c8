import type { Summary } from '../api/quantities';
import type { Selection } from '../api/querier';
import { formatMatcher } from '../query/selector';
import type { Range } from '../query/time';
import type { Loaded } from '../state/load';
import { set } from '../state/location';
import { type Choice, writeQuery } from '../state/selection';
import type { Services } from '../state/services';
import { PREVIOUS, SAME, type Side, type Sides, setSide } from '../state/sides';
import { Baseline } from './baseline';
import { ComparisonTimeline, type OfSides } from './comparison-timeline';
import { Fold } from './fold';
import { Problem } from './notices';
import { RangePicker } from './range-picker';
import { Selectors } from './selectors';
import { Incomplete } from './side-summary';
import { StackFilters } from './stack-filters';

interface Props {
  sides: Sides;
  services: Loaded<Services>;
  typeId: string;
  selections: OfSides<Selection>;
  summaries: OfSides<Summary>;
}

/** Names what a phone has folded away: the baseline's time, and the filters of each side. */
function describeSides({ against, separate, left, right }: Sides): string {
  const filters = ({ choice }: Side) => choice.matchers.map(formatMatcher).join(', ') || 'all';
  const times: Record<string, string> = { [PREVIOUS]: 'the period before', '1d': 'yesterday', '7d': 'last week' };
  const time = against === SAME ? 'the same time' : (times[against] ?? 'another time');
  if (!separate) return `Compared with ${time}`;
  return `${filters(right)} against ${filters(left)}${against === SAME ? '' : `, ${time}`}`;
}

/** Offers a baseline that has profiles, where the one chosen has none. */
function EmptyBaseline({ of: { start, end, step } }: { of: Range }) {
  const middle = start + Math.round((end - start) / step / 2) * step;
  const halves = { leftFrom: start, leftUntil: middle, from: middle, until: end };
  const times = Object.fromEntries(Object.entries(halves).map(([name, time]) => [name, String(time)]));
  return (
    <p class="notice">
      The baseline has no profiles.{' '}
      <button
        type="button"
        class="link"
        onClick={() => set({ ...times, against: null, rightFrom: null, rightUntil: null })}
      >
        Compare the two halves of this time instead
      </button>
    </p>
  );
}

/** The selection of a comparison, its baseline and its timeline. A phone shows the last two on request. */
export function ComparisonControls({ sides, services, typeId, selections, summaries }: Props) {
  const { left, right, separate } = sides;
  const choose = (choice: Choice) => {
    // Another service has another baseline, too.
    if (choice.service !== right.choice.service)
      set({ query: writeQuery(choice), rightQuery: null, leftQuery: null, focus: null, fn: null });
    else if (separate && choice.type !== right.choice.type)
      set({
        query: writeQuery(choice),
        rightQuery: null,
        leftQuery: writeQuery({ ...left.choice, type: choice.type }),
      });
    else setSide('right', { choice });
  };
  const problems = new Set([left, right].flatMap((side) => [side.problem, side.resolved.problem]));
  const noBaseline = summaries.left?.coverage === 0 && Boolean(summaries.right?.coverage) && !separate;
  return (
    <>
      <div class="controls">
        <Selectors
          choice={right.choice}
          services={services.data}
          range={right.resolved.range}
          filters={!separate}
          onChange={choose}
        />
        <StackFilters />
        <span class="fill" />
        <RangePicker />
      </div>
      <Fold label={describeSides(sides)}>
        <Baseline sides={sides} type={typeId} />
        <ComparisonTimeline sides={sides} selections={selections} summaries={summaries} typeId={typeId} />
      </Fold>
      {[...problems].map((problem) => problem && <Problem key={problem} error={new Error(problem)} />)}
      {services.error && <Problem error={services.error} retry={services.retry} />}
      {noBaseline && selections.right && <EmptyBaseline of={selections.right.range} />}
      {/* Two versions share one range between them, so their gaps are expected. */}
      {sides.against !== SAME && (
        <p class="gaps">
          {summaries.left && <Incomplete title="Baseline" summary={summaries.left} />}
          {summaries.right && <Incomplete title="Comparison" summary={summaries.right} />}
        </p>
      )}
    </>
  );
}
