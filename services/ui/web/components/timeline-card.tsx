import type { Point } from '../api/quantities';
import { isOfOneFunction, narrowsStacks, type Selection } from '../api/querier';
import type { Deploy } from '../api/regressions';
import type { ProfileType } from '../query/profile-type';
import { rangeOfHistory, rangeOfTimeline } from '../query/summary-ranges';
import type { Period } from '../query/time';
import { loadChart } from '../state/chart';
import { useExemplarsAround, useOpenProfile } from '../state/exemplars';
import { useLoad } from '../state/load';
import { go, location, set } from '../state/location';
import { requestAddress } from '../state/requests';
import { querier, tenant } from '../state/session';
import { setSpan } from '../state/time';
import { loadWidened } from '../state/widened';
import { Heatmap } from './heatmap';
import { HistoryNote } from './history-note';
import { Legend } from './legend';
import { Answer, Problem, Progress } from './notices';
import { Segments } from './segments';
import { Timeline } from './timeline';

const MOST_SERIES = 10;

interface Props {
  selection: Selection;
  type: ProfileType;
  /** Labels to tell series apart by. */
  labels: readonly string[];
  /** The time of the chosen profile, once it is known. */
  chosenTime: Period | undefined;
  /** The deploys of the service, if the page has loaded them. */
  deploys: readonly Deploy[] | undefined;
}

function Distribution({ selection, type, of }: Pick<Props, 'selection' | 'type'> & { of: 'profiles' | 'spans' }) {
  const heatmap = useLoad(`${tenant.value} ${JSON.stringify(selection)} ${of}`, async (signal) => ({
    slots: await querier.heatmap(selection, of === 'spans', signal),
    range: selection.range,
    unit: type.unit,
  }));
  return (
    <Answer of={heatmap}>
      {(data) => (
        <>
          <Heatmap
            {...data}
            of={of}
            onPick={({ profile, span }) =>
              of === 'spans'
                ? go(requestAddress(span, data.range, { type: type.storedId }))
                : set({ profile, focus: null })
            }
          />
          {narrowsStacks(selection) && (
            <p class="quiet pad">The heat map counts whole {of}: functions do not narrow it.</p>
          )}
        </>
      )}
    </Answer>
  );
}

/** Steps through the profiles that a click on the timeline opens. */
function Neighbours({ points, chosen }: { points: readonly Point[]; chosen: string }) {
  const ids = [...new Set(points.map(({ profile }) => profile).filter(Boolean))];
  const at = ids.indexOf(chosen);
  if (at < 0) return null;
  const step = (title: string, profile: string | undefined) => (
    <button type="button" disabled={!profile} onClick={() => set({ profile, focus: null })}>
      {title}
    </button>
  );
  return (
    <p class="row pad">
      {step('Previous profile', ids[at - 1])}
      {step('Next profile', ids[at + 1])}
    </p>
  );
}

function Rates({
  selection,
  chosenTime,
  deploys,
  group,
}: Pick<Props, 'selection' | 'chosenTime' | 'deploys'> & { group: string }) {
  const range = isOfOneFunction(selection) ? rangeOfHistory(selection.range) : rangeOfTimeline(selection.range);
  // A chosen profile is a point of the timeline, which goes on showing the others.
  const all = { ...selection, range, profiles: [], values: undefined };
  const chosen = selection.profiles?.[0];
  const chart = useLoad(`${tenant.value} ${JSON.stringify(all)} by ${group}`, (signal) =>
    loadWidened(range, selection.range, (range) => loadChart({ ...all, range }, { group, limit: MOST_SERIES }, signal)),
  );
  const { lookup, open } = useOpenProfile(all);
  const nearby = useExemplarsAround(
    all,
    chart.data?.total.points ?? [],
    chosen && !chart.stale ? chosenTime : undefined,
  );
  return (
    <Answer of={chart}>
      {(data) => (
        <>
          {lookup?.loading && <Progress cancel={lookup.cancel} />}
          {lookup?.error && <Problem error={lookup.error} retry={lookup.retry} />}
          <Timeline
            chart={data}
            deploysOf={selection}
            deploys={deploys}
            height={data.group ? 150 : 124}
            onBrush={(from, to) => setSpan({ from: String(from), until: String(to) })}
            onStep={(start) =>
              open({
                start: Math.max(start, selection.range.start),
                end: Math.min(start + data.range.step, selection.range.end),
              })
            }
            marked={nearby.filter(({ profile }) => profile === chosen).map(({ time }) => time)}
          />
          {chosen && <Neighbours points={nearby} chosen={chosen} />}
          {data.group && <Legend chart={data} />}
          {isOfOneFunction(selection) && <HistoryNote chart={data} asked={selection.range} />}
        </>
      )}
    </Answer>
  );
}

/** Shows the values over time: as rates, or as a distribution of single profiles or spans. */
export function TimelineCard({ labels, chosenTime, deploys, ...props }: Props) {
  const { type } = props;
  const { params } = location.value;
  const group = params.get('group') ?? '';
  const kind = (['profiles', 'spans'] as const).find((one) => one === params.get('chart')) ?? 'rate';
  return (
    <section class="card timeline-card" aria-label="Timeline">
      <header class="controls">
        <Segments
          label="Chart"
          value={kind}
          options={[
            ['rate', 'Over time'],
            ['profiles', 'Profiles'],
            ['spans', 'Spans'],
          ]}
          onPick={(value) => set({ chart: value === 'rate' ? null : value })}
        />
        {kind === 'rate' && (
          <label class="inline">
            Group by{' '}
            <select value={group} onChange={(e) => set({ group: e.currentTarget.value })}>
              <option value="">nothing</option>
              {[...new Set([...labels, ...(group ? [group] : [])])].map((name) => (
                <option key={name} value={name}>
                  {name}
                </option>
              ))}
            </select>
          </label>
        )}
      </header>
      {kind === 'rate' ? (
        <Rates key={type.id} selection={props.selection} chosenTime={chosenTime} deploys={deploys} group={group} />
      ) : (
        <Distribution key={`${type.id} ${kind}`} {...props} of={kind} />
      )}
    </section>
  );
}
