import { useState } from 'preact/hooks';
import type { CostReport, CostRow } from '../api/answers';
import { loadCosts, loadTotalsOfCode, type Totals } from '../api/costs';
import { withFile } from '../api/place';
import { readUnit } from '../api/regressions';
import { CostTable, scaleOf } from '../components/cost-table';
import { Estimate } from '../components/estimate';
import { LabelFilter, useLabelNames } from '../components/filters';
import { LeftOutNotes } from '../components/left-out';
import { Marks } from '../components/marks';
import { NewestProfiles } from '../components/newest-profiles';
import { Answer, Problem } from '../components/notices';
import { Picker } from '../components/picker';
import { RangePicker } from '../components/range-picker';
import { Segments } from '../components/segments';
import { FunctionChip } from '../components/stack-filters';
import { shortName } from '../flame/names';
import { MIN_SECONDS_FOR_PRICE, MIN_SHARE_OF_RANGE } from '../query/constants';
import { profileType } from '../query/profile-type';
import { formatSelector, isFullType } from '../query/selector';
import type { Period } from '../query/time';
import { formatChange, formatMoney, formatNanos, formatShare, formatValue } from '../query/units';
import { useLoad } from '../state/load';
import { changed, href, location, set } from '../state/location';
import { allMatchers, type Choice, carriedParams, readQuery, withLabel, writeQuery } from '../state/selection';
import { client, tenant } from '../state/session';
import { resolved } from '../state/time';

const MOST_ROWS = 300;
const TYPES: [string, string][] = [
  ['cpu', 'CPU time'],
  ['inuse_space', 'Live heap'],
];
const GROUPS = [
  ['function', 'Functions'],
  ['library', 'Libraries'],
  ['service', 'Services'],
] as const;

/** The next step from a row: to the services that use it, to the functions of a library in one, and to the flame graph. */
function addressOf({ name, library, file }: CostRow, by: string, choice: Choice): string | undefined {
  const { params } = location.value;
  const costs = (changes: Record<string, string>) => href('costs', changed(params, { sort: null, ...changes }));
  const filter = (narrower: Choice) => writeQuery({ ...narrower, type: '' });
  const explore = (service: string, fn: string | null) =>
    href('explore', { ...carriedParams(), query: writeQuery({ ...choice, service }), fn });
  if (!GROUPS.some(([id]) => id === by))
    return costs({ costs: 'service', filter: filter(withLabel(choice, by, '=', name)) });
  if (!name) return undefined;
  if (by === 'library') return costs({ costs: choice.service ? 'function' : 'service', library: name });
  if (by === 'function' && choice.service) return explore(choice.service, name);
  // A name of Python does not tell its library, and other libraries have functions with the same name.
  if (by === 'function')
    return costs({ costs: 'service', function: name, ...(library && { library }), ...(file && { file }) });
  if (params.has('function') || !params.has('library')) return explore(name, params.get('function'));
  return costs({ costs: 'function', filter: filter({ ...choice, service: name }) });
}

function EstimateNote({ costs: { estimatedShare, earlierEstimatedShare } }: { costs: CostReport }) {
  const { params } = location.value;
  const parts = [
    estimatedShare && `${formatShare(estimatedShare, 1)} of the cost`,
    earlierEstimatedShare && `${formatShare(earlierEstimatedShare, 1)} of last week's`,
  ].filter(Boolean);
  if (parts.length === 0) return null;
  return (
    <p class="mean">
      For {parts.join(' and ')}, the functions are estimated from the time around it.{' '}
      {!params.has('exact') && <a href={href('costs', changed(params, { exact: 'true' }))}>Read all stacks (slow)</a>}
    </p>
  );
}

interface SummaryProps {
  costs: CostReport;
  /** The name of the selection. */
  of: string;
  /** The chosen function or library. The figures are then its own. */
  code: (Totals & { name: string }) | undefined;
  range: Period | undefined;
}

function Summary({ costs, of, code, range }: SummaryProps) {
  const { measuredTotal, seconds, isShortRun, leftOut } = costs;
  const { total, earlierTotal } = code ?? costs;
  const withoutEarlier = costs.earlierTotal ? 'No cost a week earlier' : 'No profiles a week earlier';
  const { unit, price } = scaleOf(costs, readUnit(costs.unit), isShortRun);
  const isMean = !isShortRun && seconds > 0;
  const isBrief = isMean && range && seconds * 1000 < MIN_SHARE_OF_RANGE * (range.end - range.start);
  const isGuess = isMean && price && seconds < MIN_SECONDS_FOR_PRICE;
  return (
    <header class="card-head">
      <h2 class="totals">
        {formatValue(total, unit)} in {code?.name ?? of}
        {isShortRun && ', in one short run'}
        {price && ` · ${formatMoney(total, price)}`}
      </h2>
      {code && (
        <span class="mean">
          {formatShare(total, costs.total)} of {formatValue(costs.total, unit)} in {of}
        </span>
      )}
      {measuredTotal !== undefined && <Estimate measured={code ? undefined : formatValue(measuredTotal, unit)} />}
      <span class="mean">{earlierTotal ? `${formatChange(earlierTotal, total)} since last week` : withoutEarlier}</span>
      <Marks of={[costs]} />
      <EstimateNote costs={costs} />
      {(isBrief || isGuess) && (
        <p class="incomplete">
          Costs {price && 'and the price per month '}are means over only {formatNanos(seconds * 1e9)}
          {isBrief && ': there is no data for the rest of the range'}. Work at the start of a program, such as imports,
          may weigh too much.
        </p>
      )}
      <LeftOutNotes leftOut={leftOut} />
    </header>
  );
}

/** The search box leads here with the type of a service that has no CPU time. */
const titleOf = (type: string) => (isFullType(type) ? profileType(type).title : type);

/** The page Costs: the most expensive code of all services together. */
export function CostsPage() {
  const { params } = location.value;
  const { range, problem } = resolved.value;
  const by = params.get('costs') || 'function';
  const choice = {
    ...readQuery(params.get('filter')),
    type: params.get('show') || 'cpu',
  };
  const byLabel = GROUPS.some(([id]) => id === by) ? 'none' : by;
  const frames = { function: params.get('function'), library: params.get('library'), file: params.get('file') };
  const ofCode = by === 'function' || by === 'library';
  // Callers such as `main` would be first by their total.
  const defaultSort = ofCode && !frames.library ? '-self' : '-total';
  const subject = changed(new URLSearchParams(), { query: writeQuery(choice), by, ...frames });
  const question = changed(subject, {
    from: String(range?.start),
    until: String(range?.end),
    compare: '7d',
    round: String(!params.has('exact')),
    sort: (params.get('sort') ?? defaultSort).endsWith('self') ? 'self' : 'total',
    limit: String(MOST_ROWS),
  });
  const answer = useLoad(
    range ? String(question) : undefined,
    async (signal) => {
      const costs = await loadCosts(client, question, signal);
      const name = frames.function ? withFile(shortName(frames.function), frames.file ?? undefined) : frames.library;
      return { costs, code: name ? { name, ...(await loadTotalsOfCode(client, question, costs, signal)) } : undefined };
    },
    `${tenant.value} ${subject}`,
  );
  const ofFrames = ofCode || Boolean(frames.function ?? frames.library);
  const [picksLabel, setPicksLabel] = useState(false);
  const labels = useLabelNames({
    selector: formatSelector(allMatchers(choice)),
    range: picksLabel ? range : undefined,
  });
  const group = (costs: string) => set({ costs, sort: null });
  return (
    <>
      <div class="controls">
        <Segments
          label="Profile type"
          value={choice.type}
          options={TYPES.some(([id]) => id === choice.type) ? TYPES : [...TYPES, [choice.type, titleOf(choice.type)]]}
          onPick={(show) => set({ show: show === 'cpu' ? null : show })}
        />
        <Segments<string> label="Rows" value={by} options={GROUPS} onPick={group} />
        <Picker
          label="By label"
          prefix
          placeholder="Label"
          free
          value={byLabel}
          options={(labels.data ?? []).map((value) => ({ value, title: value }))}
          loading={labels.loading}
          onShown={setPicksLabel}
          onPick={group}
        />
        <LabelFilter matchers={allMatchers(choice)} range={range} />
        {Object.entries(frames).map(
          ([param, name]) =>
            name && (
              <FunctionChip
                key={param}
                word={param}
                name={name}
                onRemove={() => set({ [param]: null, ...(param === 'function' && { file: null }) })}
              />
            ),
        )}
        <span class="fill" />
        {choice.service && (
          <a href={href('explore', { ...carriedParams(), query: writeQuery(choice) })} data-page>
            Open the service
          </a>
        )}
        <RangePicker />
      </div>
      {problem && <Problem error={new Error(problem)} />}
      <section class="card fleet" aria-label="Costs">
        <Answer of={answer}>
          {({ costs, code }) =>
            costs.rows.length + costs.leftOut.length === 0 ? (
              <div class="empty">
                <h2>No profiles here</h2>
                <p>Nothing matches in this time range. Choose a longer range, or remove a filter.</p>
                <NewestProfiles service={choice.service} />
              </div>
            ) : (
              <>
                <Summary
                  costs={costs}
                  code={code}
                  range={range}
                  of={choice.service || (choice.matchers.length > 0 ? 'the selection' : 'all services')}
                />
                <CostTable
                  costs={costs}
                  by={by}
                  ofFrames={ofFrames}
                  defaultSort={defaultSort}
                  address={(row) => addressOf(row, by, choice)}
                />
                <p class="quiet pad">All rows are means over the same time, in which silence counts as no work.</p>
              </>
            )
          }
        </Answer>
      </section>
    </>
  );
}
