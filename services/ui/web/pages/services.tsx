import { typeFields } from '../api/querier';
import { Attention } from '../attention/attention';
import { LabelFilter } from '../components/filters';
import { FoundFunctions } from '../components/found-functions';
import { LeftOutNotes } from '../components/left-out';
import { IncompleteDemo } from '../components/load-demo';
import { Answer, Problem } from '../components/notices';
import { Picker } from '../components/picker';
import { isQuery, openQuery } from '../components/query-text';
import { RangePicker } from '../components/range-picker';
import { RemoveDemo } from '../components/remove-demo';
import { ServiceTable, serviceAddress, Totals } from '../components/service-table';
import { SimilarServices } from '../components/similar-services';
import { includesDemo } from '../demo/fleet';
import { compareTypes, typesWithSums } from '../query/profile-type';
import { formatSelector } from '../query/selector';
import type { Trend } from '../query/trend';
import { useFleetAdvice } from '../state/advice';
import { countOf } from '../state/chart';
import { useDemo } from '../state/demo';
import { useVersions } from '../state/glance';
import { useLoad } from '../state/load';
import { go, href, location, set } from '../state/location';
import { loadOverview, type Overview, type ServiceRow as Row } from '../state/overview';
import { useCurrent } from '../state/regressions';
import { isId, requestAddress } from '../state/requests';
import { useScrollRestoration } from '../state/scroll';
import { allMatchers, carriedParams, readQuery } from '../state/selection';
import { typesOf, useServices } from '../state/services';
import { tenant } from '../state/session';
import { now, resolved } from '../state/time';
import { FirstRun } from './first-run';

const MOST_SILENT_NAMES = 8;
/** A shorter text is in most names of functions. */
const SHORTEST_FUNCTION = 3;

const RANKS: Record<Trend, number> = { grew: 0, shrank: 1, usual: 2, unknown: 2, silent: 3 };

const isNotable = ({ trend }: Row) => trend === 'grew' || trend === 'shrank';

/** The factor between both days, whichever is the larger. */
function factor(row: Row): number {
  const costs = [row.today?.summary.mean ?? 0, row.yesterday?.mean ?? 0];
  return isNotable(row) ? Math.max(...costs) / Math.min(...costs) : 1;
}

const byName = (a: Row, b: Row) => a.service.localeCompare(b.service);
const byCost = (a: Row, b: Row) =>
  compareTypes(a.type, b.type) || (b.today?.summary.rangeMean ?? 0) - (a.today?.summary.rangeMean ?? 0) || byName(a, b);
const byChange = (a: Row, b: Row) => RANKS[a.trend] - RANKS[b.trend] || factor(b) - factor(a) || byCost(a, b);

function Silent({ overview }: { overview: Overview }) {
  const silent = overview.rows.filter(({ trend }) => trend === 'silent').sort(byName);
  if (silent.length === 0) return null;
  return (
    <p class="silent">
      {countOf(silent.length, 'service')} stopped sending:{' '}
      {silent.slice(0, MOST_SILENT_NAMES).map((row, i) => (
        <span key={row.service}>
          {i > 0 && ', '}
          <a href={serviceAddress(row, overview)} data-page>
            {row.service || 'without a name'}
          </a>
        </span>
      ))}
      {silent.length > MOST_SILENT_NAMES && ', and more at the end of the list'}
    </p>
  );
}

function List({ overview, find }: { overview: Overview; find: string }) {
  const text = find.trim().toLowerCase();
  const rows = overview.rows.filter(({ service }) => service.toLowerCase().includes(text)).sort(byChange);
  const selector = formatSelector(overview.matchers);
  // The name of a function can look like a query, as `Iterator<Item=T>` does.
  const findsFunctions = text.length >= SHORTEST_FUNCTION && !isId(find);
  const listsServices = rows.length > 0 || !findsFunctions;
  const versions = useVersions(
    overview.types.map((type) => ({ ...typeFields(type), selector, range: overview.range })),
  );
  return (
    <section class="card services" aria-label="Services" aria-busy={versions.loading}>
      <header class="card-head">
        {listsServices ? <Totals rows={rows} overview={overview} /> : <h2>Functions in all services</h2>}
        <Silent overview={overview} />
        {rows.length === 0 && (
          <SimilarServices name={find.trim()} among={overview.rows.map(({ service }) => service)} />
        )}
        {(isQuery(find) || isId(find)) && <p>Press Enter to open this {isId(find) ? 'request' : 'query'}.</p>}
      </header>
      {listsServices && <ServiceTable overview={overview} rows={rows} versions={versions.data} />}
      {findsFunctions && (
        <FoundFunctions text={find.trim()} types={overview.types} selector={selector} range={overview.range} />
      )}
    </section>
  );
}

/** The list "Needs attention", and all services: those that changed since yesterday first, then the costliest. */
export function Services() {
  const { params } = location.value;
  const { range, problem } = resolved.value;
  const services = useServices(range);
  const find = params.get('find') ?? '';
  const matchers = allMatchers(readQuery(params.get('filter')));
  const chosen = params.get('show') ?? '';
  const known = services.stale ? undefined : services.data;
  const subject = `${tenant.value} ${chosen} ${formatSelector(matchers)}`;
  const question = known && range && `${subject} ${range.start} ${range.end}`;
  const overview = useLoad(
    question && known && `${question} ${[...known.keys()].join()}`,
    async (signal) => {
      if (!known || !range) throw new Error('Nothing is selected.');
      return { question, ...(await loadOverview(known, chosen, matchers, range, now.value, signal)) };
    },
    subject,
  );
  useScrollRestoration(overview.data !== undefined);
  const types = typesWithSums(typesOf(services.data, ''));
  const names = [...(services.data?.keys() ?? [])];
  const current = useCurrent();
  const hasDemo = includesDemo([...names, ...(current.data?.regressions.map(({ service }) => service) ?? [])]);
  const demo = useDemo(hasDemo);
  // The list comes first: advice reads the stacks of many services.
  const adviceRange = overview.data && !overview.stale ? range : undefined;
  const advice = useFleetAdvice(formatSelector(matchers), adviceRange, names.length, current.data?.advice);
  const selected = matchers.length > 0 ? (overview.data?.rows.map(({ service }) => service) ?? []) : names;
  const attention = (
    <Attention current={current} advice={advice} services={selected} matchers={matchers} range={range} find={find} />
  );

  if (services.data?.size === 0 && !services.loading) {
    return (
      <>
        {/* A service that has stopped sending may still have an open regression. */}
        {current.data?.regressions.some(({ state }) => state === 'open') && attention}
        <FirstRun />
      </>
    );
  }
  return (
    <>
      <div class="controls">
        <input
          type="search"
          class="find"
          aria-label="Search services"
          placeholder="Service, function, query or id"
          value={find}
          onInput={(e) => set({ find: e.currentTarget.value }, 'replace')}
          onKeyDown={(e) => {
            if (e.key !== 'Enter') return;
            if (isId(find)) go(requestAddress(find));
            else if (isQuery(find)) openQuery(find);
          }}
        />
        <Picker
          label="Profile type"
          prefix
          value={chosen}
          options={[
            { value: '', title: 'Automatic', detail: 'CPU time, or another type for a service without it' },
            ...types.map(({ id, title, description, group }) => ({ value: id, title, detail: description, group })),
          ]}
          onPick={(show) => set({ show })}
        />
        <LabelFilter matchers={matchers} range={range} />
        <span class="fill" />
        <a href={href('explore', { ...carriedParams(), query: formatSelector(matchers) })} data-page>
          Open all together
        </a>
        {hasDemo && <RemoveDemo />}
        <RangePicker />
      </div>
      {problem && <Problem error={new Error(problem)} />}
      {services.error && <Problem error={services.error} retry={services.retry} />}
      {demo.data?.isLoaded === false && <IncompleteDemo />}
      {attention}
      <Answer of={overview}>{(data) => <List key={data.question} overview={data} find={find} />}</Answer>
      {overview.data && <LeftOutNotes leftOut={overview.data.leftOut} />}
    </>
  );
}
