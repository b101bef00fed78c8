/** Sends the history of the demo to a server, within the limits of the tenant. */

import { ApiError, type Client } from '../api/client';
import { formatDuration, MINUTE, parseDuration } from '../query/time';
import { DEPLOY } from './fleet';
import { history, LONGEST, type Upload } from './history';
import { decode } from './recording';

const SEED = 'flamestore';
const AT_ONCE = 4;
/** The oldest profile must still be accepted when it arrives, also if the clocks differ a little. */
const MARGIN = 2 * MINUTE;
/** A shorter history has too little from before the deploy. */
const SHORTEST = (DEPLOY.minutesAgo + 4) * MINUTE;
/** The demo leaves a part of the ingestion rate limit unused. */
const SHARE_OF_RATE = 0.9;
/** Uploads that are late catch up with this many milliseconds of the rate. */
const BURST = 250;
const TRIES = 5;
const RETRY_PAUSE = 1000;

export interface Surroundings {
  client: Client;
  /** Unix milliseconds. */
  now(): number;
  pause(ms: number): Promise<unknown>;
  /** Reads a recording. */
  read(url: URL): Promise<Blob>;
}

interface Allowance {
  /** Milliseconds of history. */
  length: number;
  bytesPerMs: number;
}

/** Uses the default limits if the server does not tell its own: a proxy may pass only uploads and queries. */
async function allowance(client: Client): Promise<Allowance> {
  const limits = (await client.json('api/v1/tenant_limits').catch(() => ({}))) as Record<string, unknown>;
  const oldest = parseDuration(String(limits.reject_older_than ?? '1h')) || Infinity;
  if (oldest - MARGIN < SHORTEST) {
    throw new Error(
      `This server rejects profiles older than ${formatDuration(oldest)}. The demo needs limits.reject_older_than of ${formatDuration(SHORTEST + MARGIN)} or more.`,
    );
  }
  const mibPerSecond = Number(limits.ingestion_rate_mb ?? 4) || Infinity;
  return { length: Math.min(LONGEST, oldest - MARGIN), bytesPerMs: (SHARE_OF_RATE * mibPerSecond * 2 ** 20) / 1000 };
}

function address({ service, labels, start, end }: Upload): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name}=${value}`);
  const query = { name: `${service}{${pairs.join()}}`, format: 'pprof', from: String(start), until: String(end) };
  return `ingest?${new URLSearchParams(query)}`;
}

/** Sends the profiles that remain. It stops at the first error; the next call continues there. */
export type Push = (progress?: (share: number) => void) => Promise<void>;

/** Prepares as much history as the server accepts. */
export async function prepareDemo({ client, now, pause, read }: Surroundings): Promise<Push> {
  const end = Math.floor(now() / 1000) * 1000;
  const { length, bytesPerMs } = await allowance(client);
  const uploads = await history({ end, length }, SEED, async (url) => decode(await read(url)));
  const remaining = new Set(uploads);

  let free = now();
  const send = async (upload: Upload) => {
    // An upload can become too old while the user deals with an error.
    if (now() - upload.start > length + MARGIN / 2) return;
    const body = upload.pprof();
    const due = Math.max(free, now() - BURST);
    free = due + body.length / bytesPerMs;
    if (due > now()) await pause(due - now());
    for (let tries = 1; ; tries += 1) {
      try {
        await client.fetch(address(upload), { method: 'POST', body });
        return;
      } catch (error) {
        if (!(error instanceof ApiError && error.status === 429) || tries === TRIES) throw error;
        await pause(RETRY_PAUSE);
      }
    }
  };

  return async (progress = () => {}) => {
    const queue = [...remaining].reverse();
    const done = () => uploads.length - remaining.size;
    let failure: Error | undefined;
    const work = async () => {
      for (let upload = queue.pop(); upload && !failure; upload = queue.pop()) {
        try {
          await send(upload);
          remaining.delete(upload);
          progress(done() / uploads.length);
        } catch (error) {
          failure ??= error instanceof Error ? error : new Error(String(error));
        }
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    if (failure) throw new Error(`The demo stopped after ${done()} of ${uploads.length} profiles: ${failure.message}`);
  };
}
