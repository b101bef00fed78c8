/** Sends the demo to a server, one request for each series. */

import { ApiError, type Client, fallBackTo } from '../api/client';
import { type Demo, finishDemo, removeDemo, startDemo } from '../api/demo';
import { Querier } from '../api/querier';
import { DEMO_LABEL } from '../query/constants';
import { formatSelector } from '../query/selector';
import { formatDuration, grid, MINUTE, parseDuration, roughly } from '../query/time';
import { DEMO_LENGTH } from './fleet';
import { decode, encode, RECORDING, type Recording, type Series } from './recording';

/** The oldest profile must still be accepted when it arrives, also if the clocks differ a little. */
const NEEDED_AGE = DEMO_LENGTH + 3 * MINUTE;
const TRIES = 10;
const RETRY_PAUSE = 1000;
/** A call has a limited number of arguments. */
const BYTES_IN_CALL = 8192;

export interface Surroundings {
  client: Client;
  /** Unix milliseconds. */
  now: number;
  /** Whether the user may delete profiles. */
  mayRemove: boolean;
  pause(ms: number): Promise<unknown>;
  read(url: URL): Promise<Blob>;
}

/** Returns the greatest age of a profile. A server need not tell it: a proxy may forward only uploads and queries. */
async function checkLimits(client: Client): Promise<number> {
  const limits = (await client.json('api/v1/tenant_limits').catch(fallBackTo({}))) as Record<string, unknown>;
  const oldest = parseDuration(String(limits.reject_older_than ?? '')) || Infinity;
  if (oldest < NEEDED_AGE) {
    throw new Error(
      `This server rejects profiles older than ${formatDuration(oldest)}. The demo needs limits.reject_older_than of ${formatDuration(NEEDED_AGE)} or more.`,
    );
  }
  return oldest;
}

function base64(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += BYTES_IN_CALL) {
    text += String.fromCharCode(...bytes.subarray(at, at + BYTES_IN_CALL));
  }
  return btoa(text);
}

function pushRequest(recording: Recording, series: Series, { id, untilMs }: Demo) {
  const start = untilMs - DEMO_LENGTH + series.startMs;
  const marked = { ...series.labels, [DEMO_LABEL]: id };
  const labels = Object.entries(marked).map(([name, value]) => ({ name, value }));
  const samples = series.profiles.map((index) => ({ rawProfile: base64(encode(recording, index, start)) }));
  return { series: [{ labels, samples }] };
}

/** Waits while the tenant is above its ingestion rate. */
async function send({ client, pause }: Surroundings, request: unknown) {
  for (let tries = 1; ; tries += 1) {
    try {
      await client.call('push.v1.PusherService/Push', request);
      return;
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 429) || tries === TRIES) throw error;
      await pause(RETRY_PAUSE);
    }
  }
}

/** The series that the server does not have yet. */
async function missingSeries(client: Client, recording: Recording, { id, untilMs }: Demo): Promise<Series[]> {
  const selector = formatSelector([{ name: DEMO_LABEL, op: '=', value: id }]);
  const range = grid(untilMs - DEMO_LENGTH - MINUTE, untilMs + MINUTE);
  const stored = await new Querier(client).labelSets(['pod', '__name__'], range, [selector]);
  const isStored = ({ labels }: Series) =>
    stored.some(({ pod, __name__ }) => pod === labels.pod && __name__ === labels.__name__);
  return recording.series.filter((series) => !isStored(series));
}

/** The demo to load, and its missing series. One whose rest is too old for the server is replaced. */
async function plan({ client, now, mayRemove }: Surroundings, recording: Recording, oldest: number) {
  const until = now - (now % MINUTE);
  const demo = await startDemo(client, until);
  const missing = demo.isLoaded ? [] : await missingSeries(client, recording, demo);
  const isTooOld = ({ startMs }: Series) => until - demo.untilMs + NEEDED_AGE - startMs > oldest;
  if (!missing.some(isTooOld)) return { demo, missing };
  if (!mayRemove) {
    const wait = roughly(demo.untilMs + DEMO_LENGTH - now);
    throw new Error(
      `The rest of the demo is too old for this server. You can load a new one in ${wait}, and a manager at once.`,
    );
  }
  await removeDemo(client);
  return { demo: await startDemo(client, until), missing: recording.series };
}

/**
 * Loads the demo, or the rest of it. It stops at the first error. If two browsers send a series at the same time, they
 * send the same profiles, which the server stores once.
 */
export async function loadDemo(
  surroundings: Surroundings,
  progress: (share: number) => void = () => {},
): Promise<Demo> {
  const { client, read } = surroundings;
  const oldest = await checkLimits(client);
  const recording = await decode(await read(RECORDING));
  const { demo, missing } = await plan(surroundings, recording, oldest);
  const total = recording.series.length;
  let sent = total - missing.length;
  for (const series of missing) {
    await send(surroundings, pushRequest(recording, series, demo)).catch((error: Error) => {
      throw new Error(`The demo stopped after ${sent} of ${total} series: ${error.message}`);
    });
    sent += 1;
    progress(sent / total);
  }
  return finishDemo(client);
}
