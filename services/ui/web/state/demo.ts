/** The demo of the tenant. The server knows its state, so every browser shows the same. */

import { type Demo, findDemo } from '../api/demo';
import { DEMO_LENGTH } from '../demo/fleet';
import { HOUR, MINUTE } from '../query/time';
import { type Loaded, useLoad } from './load';
import { set } from './location';
import { client, severalTenants, tenant } from './session';
import { now, refresh } from './time';

/** The data is `null` if the tenant has no demo. */
export function useDemo(isWanted = true): Loaded<Demo | null> {
  const asks = isWanted && severalTenants.value.length === 0;
  return useLoad(asks ? 'demo' : undefined, (signal) => findDemo(client, signal), `${tenant.value} ${asks}`);
}

/** Shows the first page, from the start of the demo on. The range of an old demo ends with it. */
export function openDemo({ untilMs }: Demo) {
  refresh();
  const start = untilMs - DEMO_LENGTH;
  const range =
    now.value - untilMs > HOUR
      ? { from: String(start), until: String(untilMs) }
      : { from: `now-${Math.ceil((now.value - start) / MINUTE)}m`, until: null };
  set({ demo: null, ...range }, 'replace');
}
