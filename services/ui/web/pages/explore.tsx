import { useState } from 'preact/hooks';
import { isRequest, narrowsStacks, withFunction } from '../api/querier';
import { ServiceAdvice, useAdvice } from '../components/advice';
import { useDeploys } from '../components/deploys';
import { useLabelNames } from '../components/filters';
import { Glance } from '../components/glance';
import { GraphCard } from '../components/graph-card';
import { GrowthByFunction } from '../components/growth';
import { TypeNotes } from '../components/left-out';
import { NoProfiles } from '../components/no-profiles';
import { Problem } from '../components/notices';
import { Origin, useOrigin } from '../components/origin';
import { OwnStacksOnly } from '../components/own-stacks';
import { RangePicker } from '../components/range-picker';
import { SandwichView } from '../components/sandwich-view';
import { Selectors } from '../components/selectors';
import { StackFilters } from '../components/stack-filters';
import { TimelineCard } from '../components/timeline-card';
import { TraceFilter } from '../components/trace-filter';
import { WidenedNote } from '../components/widened-note';
import { LazyOverview } from '../overview/lazy';
import { formatSelector } from '../query/selector';
import { rangeOfTimeline } from '../query/summary-ranges';
import { location, set } from '../state/location';
import { look, valuesOf } from '../state/look';
import { useOwnStacks } from '../state/own-stacks';
import { parsePath } from '../state/path';
import { useCurrent } from '../state/regressions';
import { allMatchers, readQuery, selectionOf, writeQuery } from '../state/selection';
import { typesOf, useServices } from '../state/services';
import { tenant } from '../state/session';
import { kiosk, resolved } from '../state/time';
import { useType } from '../state/type';
import { useWholeProfiles } from '../state/whole-profiles';

/** One selection of profiles: over time, and merged into a flame graph. */
export function Explore() {
  const { params } = location.value;
  const { range, problem } = resolved.value;
  const services = useServices(range);
  const choice = readQuery(params.get('query'));
  const meant = useType(choice, services.data, range);
  const { type } = meant;
  const typeId = type.id;
  const asked = range && typeId ? selectionOf(choice, type, range, params) : undefined;
  const single = asked && (isRequest(asked) || Boolean(asked.profiles?.length));
  const { selection: widened, widening } = useWholeProfiles(asked);
  const ownStacks = useOwnStacks([widened]);
  const chosen = ownStacks.apply(widened);
  const selection = chosen && { ...chosen, callSite: parsePath(params.get('at')), values: valuesOf(chosen, type) };
  const question = `${tenant.value} ${JSON.stringify(selection)}`;
  const labels = useLabelNames({ selector: formatSelector(allMatchers(choice)), range });
  const fn = params.get('fn');
  const callSite = selection?.callSite.at(-1);
  // Advice and growth are of whole services, so they would not fit a part of the stacks.
  const whole =
    selection && !single && !narrowsStacks(selection) && fn === null && look().view === 'both' ? selection : undefined;
  const advice = useAdvice(whole?.selector ?? '', type.onCpu ? whole?.range : undefined);
  const origin = useOrigin(single ? selection : undefined, labels.data);
  const [senderTitle, setSenderTitle] = useState<string>();
  const current = useCurrent(choice.service && fn === null ? [choice.service] : undefined);
  const open = current.data?.regressions.filter((one) => one.state === 'open' && one.service === choice.service) ?? [];
  const hasOverview = choice.service !== '' && fn === null && !kiosk.value;
  const overviewRange = range && rangeOfTimeline(widened?.range ?? range);
  const deploys = useDeploys(hasOverview ? widened : undefined, overviewRange ?? { start: 0, end: 0 });
  const name = choice.service || 'all services';
  return (
    <>
      <div class="controls">
        <Selectors
          choice={choice}
          type={choice.service && senderTitle ? { ...type, title: senderTitle } : type}
          services={services.data}
          range={range}
          onChange={(next) => {
            const group = next.service === choice.service ? params.get('group') : null;
            set({ query: writeQuery(next), group, focus: null, profile: null, at: null });
          }}
        />
        <StackFilters />
        <TraceFilter />
        <span class="fill" />
        <RangePicker />
      </div>
      {problem && <Problem error={new Error(problem)} />}
      {services.error && <Problem error={services.error} retry={services.retry} />}
      <TypeNotes of={meant} />
      {widening && <WidenedNote {...widening} />}
      {hasOverview && overviewRange && (
        <LazyOverview
          choice={choice}
          shown={type}
          stored={services.data && typesOf(services.data, choice.service)}
          range={overviewRange}
          labels={labels.data ?? []}
          deploys={deploys}
          open={open}
        />
      )}
      <OwnStacksOnly of={ownStacks} />
      {selection && (
        <TimelineCard
          selection={fn === null ? selection : withFunction(selection, fn)}
          type={type}
          labels={[...(choice.service ? [] : ['service_name']), ...(labels.data ?? [])]}
          chosenTime={origin?.period}
          deploys={hasOverview ? deploys : undefined}
        />
      )}
      {callSite && (
        <p class="notice">
          Showing only what lies below {callSite}.{' '}
          <button type="button" class="link" onClick={() => set({ at: null, nodes: null, focus: null })}>
            Show everything
          </button>
        </p>
      )}
      {selection && single && <Origin selection={selection} origin={origin} />}
      {selection && fn !== null && (
        <section class="card" aria-label="Callers and callees">
          <SandwichView key={typeId} selection={selection} name={fn} type={type} question={question} />
        </section>
      )}
      {selection && fn === null && (
        <GraphCard
          key={typeId}
          selection={selection}
          question={question}
          type={type}
          name={name}
          onTitle={setSenderTitle}
          findings={
            whole && (
              <>
                {type.onCpu && <ServiceAdvice of={advice} withService={!choice.service} />}
                {choice.service && !type.cumulative && <GrowthByFunction selection={whole} unit={type.unit} />}
              </>
            )
          }
          empty={
            services.data &&
            !typesOf(services.data, choice.service).includes(type.storedId) && (
              <NoProfiles choice={{ ...choice, type: type.storedId }} services={services.data} />
            )
          }
        >
          {choice.service && !single && (
            <Glance
              selection={selection}
              choice={{ ...choice, type: typeId }}
              type={type}
              labels={labels.data ?? []}
              open={open}
            />
          )}
        </GraphCard>
      )}
      {services.data && meant.isNone && !services.loading && <NoProfiles choice={choice} services={services.data} />}
    </>
  );
}
