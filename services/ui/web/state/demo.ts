/** The continuous search skips the demo, so each browser that shows it asks for its findings. */

import { useEffect } from 'preact/hooks';
import { DEMO_LABEL, DEMO_LENGTH, DEMO_SELECTOR, includesDemo } from '../demo/fleet';
import { MINUTE, type Period, type Range } from '../query/time';
import { analyse, analysisOf } from './analysis';
import { useLoad } from './load';
import { set } from './location';
import { querier, tenant } from './session';
import { now, refresh } from './time';

/** The demos that were searched since the page has loaded. Results that the user clears stay away. */
const searched = new Set<string>();

/** The time of the newest demo that has profiles in `range`. */
export async function findDemo(range: Range, signal?: AbortSignal): Promise<Period | undefined> {
  const ends = await querier.labelValues(DEMO_LABEL, DEMO_SELECTOR, range, signal);
  const end = 1000 * Math.max(0, ...ends.map(Number).filter(Number.isFinite));
  return end > 0 ? { start: end - DEMO_LENGTH, end } : undefined;
}

/** Searches all of the demo, whichever part is shown, so that its findings have one size in every browser. */
export function useDemoFindings(services: readonly string[], range: Range | undefined) {
  const hasDemo = includesDemo(services);
  const { data: period } = useLoad(
    hasDemo && range ? `${range.start} ${range.end}` : undefined,
    async (signal) => range && findDemo(range, signal),
    tenant.value,
  );
  const key = period && `${tenant.value} ${period.end}`;
  useEffect(() => {
    if (!period || !key || searched.has(key)) return;
    searched.add(key);
    if (!analysisOf(period)) void analyse(DEMO_SELECTOR, period);
  }, [key]);
}

/** Shows the first page, from the start of the demo on. */
export function openDemo({ start }: Period) {
  searched.clear();
  refresh();
  set({ demo: null, from: `now-${Math.ceil((now.value - start) / MINUTE)}m`, until: null }, 'replace');
}
