import { isRequest, type Selection } from '../api/querier';
import { formatPeriod } from '../query/time';
import { useLoad } from '../state/load';
import { set } from '../state/location';
import { querier, tenant, utc } from '../state/session';

/** The time and the labels of the chosen profile, or of the series that has most samples of the chosen request. */
export function Origin({ selection, labels }: { selection: Selection; labels: readonly string[] }) {
  const { step } = selection.range;
  const options = { step, group: ['service_name', ...labels], limit: 1 };
  const question = `${tenant.value} origin ${JSON.stringify([selection, options])}`;
  const { data } = useLoad(question, (signal) => querier.quantities(selection, options, signal), question);
  const request = isRequest(selection);
  const busy = data?.total.points.filter(({ value }) => value > 0).map(({ time }) => time) ?? [];
  const { firstTime = 0, lastTime = 0 } = data?.total.summary ?? {};
  // The summary of a request spans all profiles, also those without it.
  const period = request
    ? { start: Math.min(...busy), end: Math.max(...busy) + step }
    : { start: firstTime, end: lastTime };
  const pairs = Object.entries(data?.groups[0]?.labels ?? {}).filter(([, value]) => value);
  return (
    <p class="notice origin">
      {busy.length > 0 && (
        <>
          {request ? 'In profiles of' : 'Profile of'} {formatPeriod(period, utc.value)}
          {request ? ', most in' : ':'} {pairs.map((pair) => pair.join('=')).join(', ')}.{' '}
        </>
      )}
      <button type="button" class="link" onClick={() => set({ profile: null, span: null, trace: null })}>
        Show all profiles
      </button>
    </p>
  );
}
