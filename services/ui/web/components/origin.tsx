import type { Labels } from '../api/decode';
import { isRequest, type Selection } from '../api/querier';
import { formatPeriod, type Period } from '../query/time';
import { useLoad } from '../state/load';
import { set } from '../state/location';
import { querier, tenant, utc } from '../state/session';

/** The time and the labels of the chosen profile, or of the series that has most samples of the chosen request. */
interface ProfileOrigin {
  period: Period;
  labels: Labels;
}

/** Labels of samples, such as the names of spans, divide a profile into at most so many series that are looked at. */
const MOST_SERIES = 1000;

/** The labels that all series have. */
function commonLabels([first = {}, ...others]: readonly Labels[]): Labels {
  const isCommon = ([name, value]: [string, string]) => others.every((other) => other[name] === value);
  return Object.fromEntries(Object.entries(first).filter(isCommon));
}

async function loadOrigin(selection: Selection, labels: readonly string[], signal: AbortSignal) {
  const { step } = selection.range;
  const options = {
    step,
    group: ['service_name', ...labels],
    limit: isRequest(selection) ? 1 : MOST_SERIES,
    pointsLimit: 1,
  };
  const { total, groups } = await querier.quantities(selection, options, signal);
  const busy = total.points.filter(({ value }) => value > 0).map(({ time }) => time);
  if (busy.length === 0) return undefined;
  // The summary of a request spans all profiles, also those without it.
  const period = isRequest(selection)
    ? { start: Math.min(...busy), end: Math.max(...busy) + step }
    : { start: total.summary.firstTime, end: total.summary.lastTime };
  return { period, labels: commonLabels(groups.map((one) => one.labels)) };
}

/** Asks nothing until it has a selection and the names of its labels. */
export function useOrigin(selection?: Selection, labels?: readonly string[]): ProfileOrigin | undefined {
  const question = `${tenant.value} origin ${JSON.stringify([selection, labels])}`;
  const ask = async (signal: AbortSignal) => selection && labels && loadOrigin(selection, labels, signal);
  return useLoad(selection && labels && question, ask, question).data;
}

export function Origin({ selection, origin }: { selection: Selection; origin: ProfileOrigin | undefined }) {
  const request = isRequest(selection);
  const pairs = Object.entries(origin?.labels ?? {}).filter(([, value]) => value);
  return (
    <p class="notice origin">
      {origin && (
        <>
          {request ? 'In profiles of' : 'Profile of'} {formatPeriod(origin.period, utc.value)}
          {request ? ', most in' : ':'} {pairs.map((pair) => pair.join('=')).join(', ')}.{' '}
        </>
      )}
      <button type="button" class="link" onClick={() => set({ profile: null, span: null, trace: null })}>
        Show all profiles
      </button>
    </p>
  );
}
