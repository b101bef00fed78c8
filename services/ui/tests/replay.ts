/** Sends the recordings of real web services. */

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { Profile } from 'pprof-format';
import { push } from './server';

export interface Replay {
  /** Names of files in `recordings`. They are sent one after another, and a name may repeat. */
  recordings: readonly string[];
  /** As `/ingest` takes it: `shop{pod=a}`. */
  name: string;
  /** The name of the SDK, which tells the server its language. */
  spyName: string;
  /** In seconds. */
  from: number;
}

export async function replay(url: string, { recordings, name, spyName, from }: Replay) {
  let start = from;
  for (const recording of recordings) {
    const profile = Profile.decode(gunzipSync(readFileSync(new URL(`recordings/${recording}.pprof`, import.meta.url))));
    const end = start + Number(profile.durationNanos) / 1e9;
    profile.timeNanos = BigInt(start) * 1_000_000_000n;
    const times = { from: String(start), until: String(end) };
    await push(url, { name, spyName, format: 'pprof', ...times }, new Uint8Array(profile.encode()));
    start = end;
  }
}
