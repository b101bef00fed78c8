import { useState } from 'preact/hooks';
import { isIncomplete } from '../api/quantities';
import { shortName } from '../flame/names';
import { type Range, roughly } from '../query/time';
import { formatChange, formatRate } from '../query/units';
import { changed, href, location } from '../state/location';
import { dayBefore, type ServiceRow as Row } from '../state/overview';
import { writeQuery } from '../state/selection';
import { now } from '../state/time';
import { formatInstances } from './side-summary';
import { Sparkline } from './sparkline';
import type { Finding } from './verdict';

/** The number of instances is mentioned if it changed by more than this part. */
const NOTABLE_INSTANCES = 0.1;

function address(page: 'explore' | 'diff', service: string, type: string, others: Record<string, string> = {}) {
  const query = writeQuery({ type, service, matchers: [] });
  return href(page, changed(location.value.params, { query, find: null, by: null, show: null, ...others }));
}

/** The profiles of a service: yesterday's if it has none in the range. */
export function serviceAddress({ service, type, today }: Row, range: Range): string {
  const { start, end } = dayBefore(range);
  return address('explore', service, type.id, today ? {} : { from: String(start), until: String(end) });
}

/** The change of the cost for each instance, which leads to the functions behind it. Only a `finding` colours it. */
function Change({ row, range, finding }: Props) {
  const { service, type, today, yesterday, trend } = row;
  if (!today || trend === 'silent') {
    const since = today && roughly(Math.min(now.value, range.end) - today.summary.lastTime);
    return (
      <span class="service-change">
        <b class="warning">silent</b>
        <span class="quiet">{since ? `for ${since}` : 'sent profiles yesterday'}</span>
      </span>
    );
  }
  if (!yesterday) return <span class="service-change" />;
  const { perInstance, instances } = today.summary;
  const text = formatChange(yesterday.perInstance, perInstance);
  const scaled = Math.abs(instances / yesterday.instances - 1) > NOTABLE_INSTANCES;
  const notes = [
    ...(finding ? [finding.cause ? `${shortName(finding.cause)} ${finding.tone}` : finding.text] : []),
    ...(scaled ? [`${formatInstances(yesterday.instances).split(' ')[0]} → ${formatInstances(instances)}`] : []),
    ...(isIncomplete(yesterday) ? ['baseline incomplete'] : []),
  ];
  const tone = trend === 'usual' || finding?.tone === 'quiet' ? 'quiet' : finding?.tone === trend ? trend : '';
  return (
    <a
      class="service-change"
      href={address('diff', service, type.id, { against: '1d' })}
      data-page
      title="The change of the cost for each instance. Which functions changed?"
      aria-label={[`${service}: ${text} since yesterday`, ...notes].join(', ')}
    >
      <span>
        <b class={tone}>{text}</b> <span class="quiet">since yesterday</span>
      </span>
      {notes.map((note) => (
        <span key={note} class="quiet service-note">
          {note}
        </span>
      ))}
    </a>
  );
}

interface Props {
  row: Row;
  range: Range;
  /** The verdict of the comparison with yesterday, once it is known. */
  finding: Finding | undefined;
}

export function ServiceRow(props: Props) {
  const { row, range } = props;
  const [all, setAll] = useState(false);
  const ofGroups = row.types.filter(({ group }, i) => row.types.findIndex((type) => type.group === group) === i);
  // A button for one more type is as wide as that type.
  const first = row.types.length > ofGroups.length + 1 ? ofGroups : row.types;
  return (
    <li class="service">
      <a class="service-main" href={serviceAddress(row, range)} data-page>
        <span class="service-name">{row.service || 'without a name'}</span>
        <Sparkline series={row.today} range={range} />
        <span class="service-rate">
          <b>{row.today ? formatRate(row.today.summary.mean, row.type) : 'no profiles'}</b>
          <span class="quiet">{row.type.title}</span>
        </span>
      </a>
      <Change {...props} />
      <span class="service-types">
        {(all ? row.types : first).map((type) => (
          <a key={type.id} href={address('explore', row.service, type.id)} data-page title={type.description}>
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
