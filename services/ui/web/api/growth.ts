/** The growth of a level, such as memory in use, within each process. Restarts do not count. */

import type { Client } from './client';
import { fields, list, number, string } from './decode';
import { type Place, readPlace } from './place';
import type { Selection } from './querier';

const MOST_ROWS = 20;

export interface GrowthRow extends Place {
  name: string;
  perHour: number;
  /** The number of processes that the growth is of. */
  processes: number;
  /** It grows throughout, and beyond noise. */
  isSteady: boolean;
}

/** Values are in the unit of the profile, for one instance. */
export interface Growth {
  /** The time of all processes that were read; 0 if there is too little data. */
  seconds: number;
  processes: number;
  /** The number of processes that start with a fall of the level. */
  assumedRestarts: number;
  /** The reason why the profiler cannot see a leak; else empty. */
  notJudged: string;
  /** The number of instances that were not read, because they grow less or ran only briefly. */
  unreadInstances: number;
  perHour: number;
  /** The largest growth is first. */
  rows: GrowthRow[];
}

function readRow(value: unknown): GrowthRow {
  const { name, perHour, processes, isSteady } = fields(value);
  return {
    name: string(name),
    ...readPlace(value),
    perHour: number(perHour),
    processes: number(processes),
    isSteady: isSteady === true,
  };
}

export async function loadGrowth(
  client: Client,
  { type, selector, range }: Selection,
  signal: AbortSignal,
): Promise<Growth> {
  const parameters = new URLSearchParams({
    query: type + selector,
    from: String(range.start),
    until: String(range.end),
    limit: String(MOST_ROWS),
  });
  const answer = fields(await client.json(`api/v1/growth?${parameters}`, signal));
  return {
    seconds: number(answer.seconds),
    processes: number(answer.processes),
    assumedRestarts: number(answer.assumedRestarts),
    notJudged: string(answer.notJudged),
    unreadInstances: number(answer.unreadInstances),
    perHour: number(answer.perHour),
    rows: list(answer.rows, readRow),
  };
}
