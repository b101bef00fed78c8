import { useLabelNames } from '../components/filters';
import { GraphCard } from '../components/graph-card';
import { Problem } from '../components/notices';
import { RangePicker } from '../components/range-picker';
import { SandwichView } from '../components/sandwich-view';
import { chosenType, Selectors } from '../components/selectors';
import { TimelineCard } from '../components/timeline-card';
import { profileType } from '../query/profile-type';
import { formatSelector } from '../query/selector';
import { location, set } from '../state/location';
import { allMatchers, readQuery, selectionOf, writeQuery } from '../state/selection';
import { useServices } from '../state/services';
import { tenant } from '../state/session';
import { resolved } from '../state/time';

/** One selection of profiles: over time, and merged into a flame graph. */
export function Explore() {
  const { params } = location.value;
  const { range, problem } = resolved.value;
  const services = useServices(range);
  const { choice, problem: unreadable } = readQuery(params.get('query'));
  const typeId = chosenType(choice, services.data);
  const type = profileType(typeId);
  const selection = range && typeId && !unreadable ? selectionOf(choice, typeId, range, params) : undefined;
  // A sum over time means nothing for a level, such as memory in use.
  const merged = selection && { ...selection, values: type.cumulative ? undefined : ('mean' as const) };
  const question = `${tenant.value} ${JSON.stringify(selection)}`;
  const labels = useLabelNames({ selector: formatSelector(allMatchers(choice)), range });
  const [fn, profile] = [params.get('fn'), params.get('profile')];
  const name = choice.service || 'all services';
  return (
    <>
      <div class="controls">
        <Selectors
          choice={choice}
          services={services.data}
          range={range}
          onChange={(next) => {
            const group = next.service === choice.service ? params.get('group') : null;
            set({ query: writeQuery(next), group, focus: null, profile: null, at: null });
          }}
        />
        <span class="fill" />
        <RangePicker />
      </div>
      {problem && <Problem error={new Error(problem)} />}
      {unreadable && <Problem error={new Error(`The query of this address cannot be read. ${unreadable}`)} />}
      {services.error && <Problem error={services.error} retry={services.retry} />}
      {selection && (
        <TimelineCard
          selection={selection}
          question={question}
          type={type}
          labels={[...(choice.service ? [] : ['service_name']), ...(labels.data ?? [])]}
        />
      )}
      {profile && (
        <p class="notice">
          Showing one profile: {profile}.{' '}
          <button type="button" class="link" onClick={() => set({ profile: null })}>
            Show all profiles
          </button>
        </p>
      )}
      {merged && fn !== null && (
        <section class="card" aria-label="Callers and callees">
          <SandwichView key={typeId} selection={merged} name={fn} unit={type.unit} question={question} />
        </section>
      )}
      {merged && fn === null && (
        <GraphCard key={typeId} selection={merged} question={question} type={type} name={name} />
      )}
      {services.data && !typeId && !services.loading && (
        <div class="empty">
          <h1>No profiles here</h1>
          <p>
            {choice.service ? `${choice.service} has sent nothing` : 'Nothing was sent'} in this time range. Choose a
            longer one.
          </p>
        </div>
      )}
    </>
  );
}
