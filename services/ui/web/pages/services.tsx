import { useState } from 'preact/hooks';
import type { Series } from '../api/querier';
import { meanRate } from '../components/legend';
import { Answer, Problem } from '../components/notices';
import { Picker } from '../components/picker';
import { RangePicker } from '../components/range-picker';
import { Sparkline } from '../components/sparkline';
import { compareTypes, type ProfileType, profileType } from '../query/profile-type';
import { DAY, type Range } from '../query/time';
import { formatChange, formatRate } from '../query/units';
import { useLoad } from '../state/load';
import { changed, href, location, set } from '../state/location';
import { writeQuery } from '../state/selection';
import { type Services as Found, typesOf, useServices } from '../state/services';
import { querier, tenant } from '../state/session';
import { resolved } from '../state/time';
import { FirstRun } from './first-run';

const MOST_SHOWN = 300;
/** Smaller changes have no colour. */
const NOTABLE = 0.05;

interface Row {
  service: string;
  type: ProfileType;
  types: ProfileType[];
  series: Series | undefined;
  rate: number;
  /** The rate a day earlier; `undefined` if there was none. */
  yesterday: number | undefined;
}

/** The type that the list shows of a service: the one chosen for all, else its most useful one. */
function shownType(types: readonly ProfileType[], chosen: string): ProfileType | undefined {
  return types.find(({ id }) => id === chosen) ?? types[0];
}

async function load(services: Found, chosen: string, range: Range, signal: AbortSignal): Promise<Row[]> {
  const rows = [...services].map(([service, ids]) => {
    const types = ids.map(profileType).sort(compareTypes);
    return { service, types, type: shownType(types, chosen) ?? profileType('') };
  });
  // One question for each type, not for each service.
  const used = [...new Map(rows.map(({ type }) => [type.id, type])).values()];
  const ask = async (range: Range) => {
    const answers = used.map(async (type) => {
      const selection = { type: type.id, selector: '{}', range };
      const options = { groupBy: ['service_name'], average: !type.cumulative };
      const series = await querier.series(selection, options, signal);
      return [type.id, new Map(series.map((one) => [one.labels.service_name ?? '', one]))] as const;
    });
    return new Map(await Promise.all(answers));
  };
  const before = { ...range, start: range.start - DAY, end: range.end - DAY };
  // A longer range would be compared with itself, for the most part.
  const comparable = range.end - range.start <= DAY;
  const [today, yesterday] = await Promise.all([ask(range), comparable ? ask(before) : undefined]);
  return rows.map((row) => {
    const series = today.get(row.type.id)?.get(row.service);
    const earlier = yesterday?.get(row.type.id)?.get(row.service);
    return {
      ...row,
      series,
      rate: series ? meanRate(series, row.type, range) : 0,
      yesterday: earlier && meanRate(earlier, row.type, before),
    };
  });
}

/** The change since yesterday, which leads to the functions behind it. */
function Change({ row, link }: { row: Row; link: string }) {
  if (!row.yesterday) return <span class="service-change" />;
  const [grown, text] = [row.rate / row.yesterday - 1, formatChange(row.yesterday, row.rate)];
  return (
    <a
      class="service-change"
      href={link}
      data-page
      title="Which functions changed?"
      aria-label={`${row.service}: ${text} since yesterday`}
    >
      <b class={Math.abs(grown) < NOTABLE ? '' : grown > 0 ? 'grew' : 'shrank'}>{text}</b>
      <span class="quiet">since yesterday</span>
    </a>
  );
}

function ServiceRow({ row, range }: { row: Row; range: Range }) {
  const { params } = location.value;
  const [all, setAll] = useState(false);
  const link = (type: string, page: 'explore' | 'diff' = 'explore') =>
    href(
      page,
      changed(params, {
        query: writeQuery({ type, service: row.service, matchers: [] }),
        against: page === 'diff' ? '1d' : null,
        find: null,
        by: null,
        show: null,
      }),
    );
  const first = row.types.filter(({ group }, i) => row.types.findIndex((type) => type.group === group) === i);
  return (
    <li class="service">
      <a class="service-main" href={link(row.type.id)} data-page>
        <span class="service-name">{row.service || 'without a name'}</span>
        <Sparkline series={row.series} type={row.type} range={range} />
        <span class="service-rate">
          <b>{formatRate(row.rate, row.type)}</b>
          <span class="quiet">{row.type.title}</span>
        </span>
      </a>
      <Change row={row} link={link(row.type.id, 'diff')} />
      <span class="service-types">
        {(all ? row.types : first).map((type) => (
          <a key={type.id} href={link(type.id)} data-page title={type.description}>
            {type.title}
          </a>
        ))}
        {row.types.length > first.length && (
          <button type="button" aria-expanded={all} onClick={() => setAll(!all)}>
            {all ? 'less' : `${row.types.length - first.length} more`}
          </button>
        )}
      </span>
    </li>
  );
}

/** All services at a glance, the costliest first. */
export function Services() {
  const { params } = location.value;
  const { range, problem } = resolved.value;
  const services = useServices(range);
  const find = params.get('find') ?? '';
  const by = params.get('by') ?? 'cost';
  const chosen = params.get('show') ?? '';
  const question =
    services.data &&
    range &&
    `${tenant.value} rates ${chosen} ${range.start} ${range.end} ${[...services.data.keys()].join()}`;
  const rows = useLoad(question, async (signal) =>
    services.data && range ? { range, rows: await load(services.data, chosen, range, signal) } : undefined,
  );
  const types = typesOf(services.data, '').map(profileType).sort(compareTypes);

  if (services.data?.size === 0 && !services.loading) return <FirstRun />;
  return (
    <>
      <div class="controls">
        <input
          type="search"
          aria-label="Search services"
          placeholder="Search services"
          value={find}
          onInput={(e) => set({ find: e.currentTarget.value }, 'replace')}
        />
        <Picker
          label="Profile type"
          prefix="Show"
          value={chosen}
          options={[
            { value: '', title: 'Main profile', detail: 'CPU where there is one' },
            ...types.map(({ id, title, description, group }) => ({ value: id, title, detail: description, group })),
          ]}
          onPick={(show) => set({ show })}
        />
        <label class="inline">
          Sort by{' '}
          <select
            value={by}
            onChange={(e) => set({ by: e.currentTarget.value === 'cost' ? null : e.currentTarget.value })}
          >
            <option value="cost">cost</option>
            <option value="name">name</option>
          </select>
        </label>
        <span class="fill" />
        <RangePicker />
      </div>
      {problem && <Problem error={new Error(problem)} />}
      {services.error && <Problem error={services.error} retry={services.retry} />}
      <Answer of={rows}>
        {(data) => {
          const fitting = (data?.rows ?? []).filter(({ service }) =>
            service.toLowerCase().includes(find.trim().toLowerCase()),
          );
          const sorted = fitting.sort((a, b) =>
            by === 'name' ? a.service.localeCompare(b.service) : compareTypes(a.type, b.type) || b.rate - a.rate,
          );
          return (
            <>
              <ul class="services">
                {data &&
                  sorted
                    .slice(0, MOST_SHOWN)
                    .map((row) => <ServiceRow key={row.service} row={row} range={data.range} />)}
              </ul>
              {sorted.length === 0 && <p class="quiet pad">No service has “{find}” in its name.</p>}
              {sorted.length > MOST_SHOWN && (
                <p class="quiet pad">{sorted.length - MOST_SHOWN} more: search to narrow the list.</p>
              )}
            </>
          );
        }}
      </Answer>
    </>
  );
}
