/** Loads the advice about well-known waste, and links to its stacks. */

import { useState } from 'preact/hooks';
import { loadAdvice } from '../api/advice';
import type { Advice, AdviceReport } from '../api/answers';
import { ownFunction, type Regression } from '../api/regressions';
import { GARBAGE_COLLECTION, MAX_SERVICES_WITHOUT_STORED_ADVICE } from '../query/constants';
import { rangeOfAdvice } from '../query/summary-ranges';
import type { Period } from '../query/time';
import { type Loaded, useLoad } from './load';
import { changed, href, location } from './location';
import { client, tenant } from './session';
import { now } from './time';

/** The advice for a selection of so many services. Asks nothing without a period. */
export function useAdvice(selector: string, period: Period | undefined, services = 1): Loaded<AdviceReport> {
  const range = period && rangeOfAdvice(period, services, now.value);
  return useLoad(
    range && `${range.start} ${range.end}`,
    (signal) => {
      if (!range) throw new Error('Nothing is selected.');
      return loadAdvice(client, selector, range, signal);
    },
    `${tenant.value} ${selector}`,
    { priority: 'side' },
  );
}

export interface FleetAdvice extends Pick<Loaded<AdviceReport>, 'data' | 'error' | 'loading'> {
  /** Asks for the advice of the selection. Is absent once that is shown. */
  ask?: () => void;
}

/** The advice of the first page. A large fleet shows the stored one, because its stacks take seconds to read. */
export function useFleetAdvice(
  selector: string,
  period: Period | undefined,
  services: number,
  stored: AdviceReport | undefined,
): FleetAdvice {
  const [isAsked, setAsked] = useState(false);
  const computes = isAsked || services <= MAX_SERVICES_WITHOUT_STORED_ADVICE;
  const computed = useAdvice(selector, computes ? period : undefined, services);
  if (computes) return computed;
  return { data: selector === '{}' ? stored : undefined, error: undefined, loading: false, ask: () => setAsked(true) };
}

/** Leaves out the waste that is an open finding too, and would give it a second size. */
export function withoutFound(items: readonly Advice[], open: readonly Regression[]): Advice[] {
  const isFinding = ({ service, caller, remedy }: Advice) =>
    open.some((one) => one.service === service && ownFunction(one) === caller && one.remedy?.includes(remedy));
  return items.filter((item) => !isFinding(item));
}

/** The parameters with which the page of a service shows the stacks of the waste. */
const stacksOf = ({ link }: Advice) => new URLSearchParams(link.replace(/^[^?]*/, ''));

function exploreAddress(stacks: URLSearchParams): string {
  const { params } = location.value;
  return href('explore', changed(stacks, { tenant: params.get('tenant'), utc: params.get('utc') }));
}

export const stacksAddress = (item: Advice) => exploreAddress(stacksOf(item));

/** The page has only the stacks of the waste, or the allocations, so the most expensive line of the caller is the cause. */
export function wasteAddress(item: Advice): string {
  const stacks = stacksOf(item);
  if (!item.caller) return exploreAddress(changed(stacks, { waste: item.rule }));
  const query = stacks.get('query') ?? '';
  const allocations = { query: query.replace(/^[^{]*/, 'alloc_space'), keep: null };
  const changes = { fn: item.caller, waste: item.rule, ...(item.rule === GARBAGE_COLLECTION && allocations) };
  return exploreAddress(changed(stacks, changes));
}
