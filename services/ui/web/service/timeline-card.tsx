import { useMemo } from 'preact/hooks';
import type { DeployMark } from '../api/answers';
import type { Point } from '../api/quantities';
import { isOfOneFunction, narrowsStacks, type Selection } from '../api/querier';
import type { Regression } from '../api/regressions';
import { Heatmap } from '../components/heatmap';
import { HistoryNote } from '../components/history-note';
import { Legend } from '../components/legend';
import { Answer, Problem, Progress } from '../components/notices';
import { Segments } from '../components/segments';
import { Timeline } from '../components/timeline';
import { countFindings, startOfRegressions, toneOfFindings } from '../finding/words';
import { shortLabel } from '../flame/names';
import { haveOneMeasure, type ProfileType } from '../query/profile-type';
import type { Period } from '../query/time';
import { formatRate } from '../query/units';
import type { SelectionChart } from '../state/chart';
import { useExemplarsAround, useOpenProfile } from '../state/exemplars';
import { type Loaded, useLoad } from '../state/load';
import { go, location, set } from '../state/location';
import { requestAddress } from '../state/requests';
import { querier, tenant } from '../state/session';
import { openProfile } from '../state/tabs';
import { setSpan } from '../state/time';
import { MOST_LINES, selectionOfTimeline } from '../state/timeline';

interface Props {
  selection: Selection;
  chart: Loaded<SelectionChart>;
  type: ProfileType;
  /** The function to which the selection is narrowed. */
  of: string | null;
  /** Labels to tell series apart by. Absent where the tab below chooses the label, and lists its values. */
  labels: readonly string[] | undefined;
  /** The time of the chosen profile, once it is known. */
  chosenTime: Period | undefined;
  /** The deploys of the service, if the page has loaded them. */
  deploys: readonly DeployMark[] | undefined;
  /** The open regressions of the service. */
  open: readonly Regression[];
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
              of === 'spans' ? go(requestAddress(span, data.range, { type: type.storedId })) : openProfile(profile)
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
    <button type="button" disabled={!profile} onClick={() => profile && openProfile(profile)}>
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

function Rates({ selection, chart, labels, chosenTime, deploys, open: findings }: Props) {
  const all = selectionOfTimeline(selection);
  const chosen = selection.profiles?.[0];
  const drawn = useMemo(
    () =>
      chart.data &&
      (labels ? chart.data : { ...chart.data, lines: chart.data.lines.slice(0, MOST_LINES), rest: undefined }),
    [chart.data, labels === undefined],
  );
  const { lookup, open } = useOpenProfile(all);
  const nearby = useExemplarsAround(
    all,
    chart.data?.total.points ?? [],
    chosen && !chart.stale ? chosenTime : undefined,
  );
  return (
    <Answer of={{ ...chart, data: drawn }}>
      {(data) => (
        <>
          {lookup?.loading && <Progress cancel={lookup.cancel} />}
          {lookup?.error && <Problem error={lookup.error} retry={lookup.retry} />}
          <Timeline
            chart={data}
            deploysOf={selection}
            deploys={deploys}
            since={startOfRegressions(findings)}
            height={data.group ? 130 : 80}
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
          {isOfOneFunction(selection) && <HistoryNote chart={data} asked={selection.range} />}
        </>
      )}
    </Answer>
  );
}

/** The chosen measure over time: as rates, or as a distribution of single profiles or spans. */
export function TimelineCard(props: Props) {
  const { selection, chart, type, of, labels } = props;
  const latest = chart.data?.total.latest;
  const { params } = location.value;
  const group = params.get('group') ?? '';
  const kind = (labels && (['profiles', 'spans'] as const).find((one) => one === params.get('chart'))) ?? 'rate';
  const open = props.open.filter((one) => haveOneMeasure(one.type, type) && one.sinceMs < selection.range.end);
  return (
    <>
      <section class="card timeline-card" aria-label="Timeline">
        <header>
          <span class="timeline-title clip">
            {type.title}
            {of !== null && ` of ${shortLabel(of)}`}
          </span>
          {latest !== undefined && (
            <span class="latest">
              <b>{formatRate(latest, type)}</b> <span class="quiet">latest</span>
            </span>
          )}
          {open.length > 0 && (
            <span class={toneOfFindings(open)} title={open.map((one) => one.headline).join('\n')}>
              {countFindings(open)}
            </span>
          )}
          {labels && (
            <div class="controls">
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
            </div>
          )}
        </header>
        {kind === 'rate' ? (
          <Rates key={type.id} {...props} open={open} />
        ) : (
          <Distribution key={`${type.id} ${kind}`} {...props} of={kind} />
        )}
      </section>
      {kind === 'rate' && labels && chart.data?.group && <Legend chart={chart.data} />}
    </>
  );
}
