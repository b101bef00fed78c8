import { isSparse, type Summary } from '../api/quantities';
import type { Selection } from '../api/querier';
import { useDemoSides } from '../demo/incidents';
import { formatMatcher } from '../query/selector';
import { type Loaded, useLoad } from '../state/load';
import { changed, go, href, location, type Page, set } from '../state/location';
import { allMatchers, type Choice, writeQuery } from '../state/selection';
import type { Services } from '../state/services';
import { querier, tenant } from '../state/session';
import { halvesOf, SAME, type Side, type Sides, setSide } from '../state/sides';
import type { ChosenType } from '../state/type';
import { Baseline, SeparateFilters } from './baseline';
import { ComparisonTimeline, type OfSides } from './comparison-timeline';
import { deployAddress, useDeploys } from './deploys';
import { TypeNotes } from './left-out';
import { NoProfiles } from './no-profiles';
import { Problem } from './notices';
import { RangePicker } from './range-picker';
import { Segments } from './segments';
import { Selectors } from './selectors';
import { Incomplete } from './side-summary';
import { StackFilters } from './stack-filters';

interface Props {
  sides: Sides;
  services: Loaded<Services>;
  meant: ChosenType;
  selections: OfSides<Selection>;
  summaries: OfSides<Summary>;
}

/** Names the filters in which the sides differ. */
function describeSides({ left, right }: Sides): string {
  const filters = ({ choice }: Side) =>
    (left.choice.service === right.choice.service ? choice.matchers : allMatchers(choice))
      .map(formatMatcher)
      .join(', ');
  const before = filters(left);
  const after = filters(right);
  return before === after ? 'Edit the sides' : `Edit the sides: ${before || 'no filter'} → ${after || 'no filter'}`;
}

/** Offers baselines that have profiles, where the one chosen has next to none. */
function OtherBaselines({ selection }: { selection: Selection }) {
  const question = `${tenant.value} extent ${JSON.stringify(selection)}`;
  const { data } = useLoad(question, (signal) => querier.quantities(selection, {}, signal), question);
  const deploy = useDeploys(selection, selection.range).at(-1);
  if (!data) return null;
  const halves = halvesOf(data.total.summary);
  return (
    <p class="notice row wrapping">
      The baseline has too few profiles.
      {deploy && (
        <a href={deployAddress(selection, deploy, selection.range)} data-page>
          Compare before and after the deploy of {deploy.version}
        </a>
      )}
      <button
        type="button"
        class="link"
        onClick={() => set({ ...halves, against: null, rightFrom: null, rightUntil: null })}
      >
        Compare the two halves of the data
      </button>
    </p>
  );
}

/** The selection of a comparison, its baseline and its timeline. */
export function ComparisonControls({ sides, services, meant, selections, summaries }: Props) {
  const { left, right, separate } = sides;
  const { type } = meant;
  const { page, params } = location.value;
  const open = params.get('sides') === '1';
  useDemoSides(right.choice.service ? [right.choice.service] : [...(services.data?.keys() ?? [])]);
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
  const offset = (right.resolved.range?.end ?? 0) - (left.resolved.range?.end ?? 0);
  const problems = new Set([left, right].map((side) => side.resolved.problem));
  const noBaseline = summaries.left && selections.left && isSparse(summaries.left, selections.left.range) && !separate;
  return (
    <>
      <div class="controls">
        <Selectors
          choice={right.choice}
          type={type}
          services={services.data}
          range={right.resolved.range}
          filters={!separate}
          baseline={offset >= 0 ? { type: '', matchers: allMatchers(left.choice), offset } : undefined}
          onChange={choose}
        />
        <StackFilters />
        <span class="fill" />
        <RangePicker />
      </div>
      <div class={open ? 'controls sides-open' : 'controls'}>
        <Segments<Page>
          label="View of the comparison"
          value={page}
          options={[
            ['diff', 'Difference'],
            ['compare', 'Side by side'],
          ]}
          onPick={(view) => go(href(view, changed(params, { fn: null })))}
        />
        <Baseline sides={sides} type={type.id} />
        <button
          type="button"
          class="control"
          aria-expanded={open}
          onClick={() => set({ sides: open ? null : '1' }, 'replace')}
        >
          <span class="clip">{describeSides(sides)}</span>
          <span class="caret" aria-hidden="true" />
        </button>
        {open && <SeparateFilters sides={sides} type={type.id} />}
      </div>
      <ComparisonTimeline sides={sides} selections={selections} summaries={summaries} type={type} open={open} />
      {[...problems].map((problem) => problem && <Problem key={problem} error={new Error(problem)} />)}
      {services.error && <Problem error={services.error} retry={services.retry} />}
      <TypeNotes of={meant} />
      {services.data && meant.isNone && !services.loading && (
        <NoProfiles choice={right.choice} services={services.data} />
      )}
      {noBaseline && selections.right && Boolean(summaries.right?.coverage) && (
        <OtherBaselines selection={selections.right} />
      )}
      {/* Two versions share one range between them, so their gaps are expected. */}
      {sides.against !== SAME && (
        <p class="gaps">
          {summaries.left && <Incomplete title="Before" summary={summaries.left} />}
          {summaries.right && <Incomplete title="After" summary={summaries.right} />}
        </p>
      )}
    </>
  );
}
