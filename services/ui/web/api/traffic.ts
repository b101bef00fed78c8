/** The words for the counts of requests in a comparison or a finding. */

import { formatChange } from '../query/units';
import type { AllRequests, EndpointChange, RequestVerdict, TrafficChange } from './answers';

/** A smaller change of the cost of a request is called the same cost. */
const SAME_COST = 0.05;

const DOUBTS: Record<Exclude<RequestVerdict, 'cost-more'>, string> = {
  'other-traffic': 'the traffic differs',
  'less-traffic': 'equal code can do that with less traffic',
  'warm-up': 'that may be the warm-up of new processes',
  'inexact-clock': 'this profiler also counts the waiting for a core',
};

/** In whole percent, as in flamectl. */
const signed = (change: number) => formatChange(100, Math.round(100 * (1 + change)));

function describeRequests(change: number): string {
  const percent = Math.round(100 * Math.abs(change));
  if (percent === 0) return 'the same requests';
  if (change >= 1) return `${(1 + change).toFixed(1)} times the requests`;
  return `${percent} % ${change > 0 ? 'more' : 'fewer'} requests`;
}

function describeEndpoint({ name, change, costOfEach }: EndpointChange): string {
  const requests = describeRequests(change);
  if (costOfEach === undefined) return `${name} has ${requests}`;
  const cost = Math.abs(costOfEach) < SAME_COST ? 'at the same cost of each' : `cost of each ${signed(costOfEach)}`;
  return `${name} has ${requests}, ${cost}`;
}

function describeLeftOut(minutes: number): string[] {
  if (minutes === 0) return [];
  const start = minutes === 1 ? '1 minute is left out, because its' : `${minutes} minutes are left out, because their`;
  return [`${start} counts do not fit the profiles`];
}

/** `Requests +29 %; cost of each +45 %. GET /search has 3.2 times the requests, at the same cost of each.` */
export function describeTraffic(traffic: TrafficChange): string {
  const { change, changePerInstance, costOfEach, endpoints = [], leftOutMinutes = 0 } = traffic;
  const perInstance = changePerInstance === undefined ? '' : ` (${signed(changePerInstance)} per instance)`;
  const ofEach = costOfEach === undefined ? '' : `; cost of each ${signed(costOfEach)}`;
  const details = [...endpoints.map(describeEndpoint), ...describeLeftOut(leftOutMinutes)];
  return `${[`Requests ${signed(change)}${perInstance}${ofEach}`, ...details].join('. ')}.`;
}

export function describeAllRequests({ change, verdict }: AllRequests): string {
  const growth = `requests cost ${Math.round(100 * change)} % more`;
  return verdict === 'cost-more'
    ? `${growth}, and no function stands out`
    : `no verdict: ${growth}, but ${DOUBTS[verdict]}`;
}
