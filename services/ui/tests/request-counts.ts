/** A service that has counts of requests. */

import { Profile, StringTable } from 'pprof-format';
import { sendGo } from './go-profiles';
import { MINUTE, T0 } from './scenes';
import { push } from './server';

export const MINUTES = 20;

export function sendCounts(url: string, name: string, from: number, counts: Record<string, number>) {
  const stringTable = new StringTable();
  const text = (value: string) => stringTable.dedup(value);
  const type = { type: text('requests'), unit: text('count') };
  const profile = new Profile({
    stringTable,
    sampleType: [type],
    periodType: type,
    sample: Object.entries(counts).map(([endpoint, count]) => ({
      locationId: [1],
      value: [count],
      label: [{ key: text('span_name'), str: text(endpoint) }],
    })),
    location: [{ id: 1, line: [{ functionId: 1 }] }],
    function: [{ id: 1, name: text('requests') }],
    timeNanos: BigInt(from) * 1_000_000_000n,
    durationNanos: MINUTE * 1e9,
  });
  return push(url, { name, format: 'pprof' }, new Uint8Array(profile.encode()));
}

/** Version 1 has 6,000 prices of 2 ms and 1,200 searches of 10 ms a minute. Version 2 multiplies the searches and all costs. */
export async function deployWithCounts(url: string, service: string, searches: number, cost: number) {
  for (let minute = 0; minute < 2 * MINUTES; minute += 1) {
    const isNew = minute >= MINUTES;
    const name = `${service}{version=${isNew ? 2 : 1}}`;
    const from = T0 + minute * MINUTE;
    const counts = { 'GET /price': 6000, 'GET /<b>search': isNew ? 1200 * searches : 1200 };
    const seconds = (isNew ? cost : 1) * 12;
    await sendGo(url, name, from, MINUTE, [
      ['main.serve;main.price', seconds, { span_name: 'GET /price' }],
      ['main.serve;main.search', seconds * (isNew ? searches : 1), { span_name: 'GET /<b>search' }],
    ]);
    await sendCounts(url, name, from, counts);
  }
}
