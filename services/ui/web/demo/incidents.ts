/** Leads the pages to the incidents of a loaded demo. A page without one of its services asks nothing. */

import { useEffect } from 'preact/hooks';
import type { Regression } from '../api/regressions';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { querier, regressions, tenant } from '../state/session';
import { resolved } from '../state/time';
import { DEMO, DEMO_LABEL, DEMO_LENGTH, INCIDENT_LENGTH, selectorOf } from './fleet';

/** Each of these parameters chooses a side of a comparison. */
const SIDE_PARAMETERS = ['from', 'rightFrom', 'leftFrom', 'leftQuery', 'against'];

/** One incident is easier to read than the sum of all services. */
const FIRST_COMPARED = '{service_name="demo-catalog"}';

/** Returns the end of the demo in Unix milliseconds, if the range shown has some of it. */
async function findEnd(signal: AbortSignal): Promise<number | undefined> {
  const { range } = resolved.value;
  const ends = range ? await querier.labelValues(DEMO_LABEL, selectorOf(DEMO), range, signal) : [];
  return ends.length > 0 ? Math.max(...ends.map(Number)) * 1000 : undefined;
}

/** Analyses those of `services` that belong to the demo. The server stores no findings for them, so that they never alert. */
export async function demoFindings(services: readonly string[], signal: AbortSignal): Promise<Regression[]> {
  const end = services.length > 0 && (await findEnd(signal));
  if (!end) return [];
  const report = await regressions.detect(selectorOf({ ...DEMO, services }), { start: end - DEMO_LENGTH, end }, signal);
  return report.regressions;
}

/** Compares the incident with the time before it, unless the address chooses a side. The usual baseline is older than the demo. */
export function useDemoSides(compared: readonly string[]) {
  const isChosen = SIDE_PARAMETERS.some((name) => location.value.params.has(name));
  const applies = !isChosen && compared.length > 0 && compared.every((name) => DEMO.services.includes(name));
  const end = useLoad(applies ? 'end of the demo' : undefined, findEnd, tenant.value).data;
  useEffect(() => {
    if (!applies || !end) return;
    const query = location.value.params.get('query') || FIRST_COMPARED;
    set({ query, rightFrom: String(end - INCIDENT_LENGTH), rightUntil: String(end) }, 'replace');
  }, [applies, end]);
}
