/** `api/v1/demo`: the one demo of a tenant. */

import { DEMO_SELECTOR } from '../demo/fleet';
import type { Client } from './client';

const PATH = 'api/v1/demo';

export interface Demo {
  /** The value of the label that its profiles have. */
  id: string;
  untilMs: number;
  /** All profiles have arrived, and the server has stored their findings. */
  isLoaded: boolean;
}

export async function findDemo(client: Client, signal: AbortSignal): Promise<Demo | null> {
  return (await client.json<{ demo?: Demo }>(PATH, signal)).demo ?? null;
}

/** Returns the demo that the tenant has already, or else a new one that ends at `untilMs`. */
export async function startDemo(client: Client, untilMs: number): Promise<Demo> {
  return (await client.call<{ demo: Demo }>(`${PATH}?until=${untilMs}`, undefined)).demo;
}

export async function finishDemo(client: Client): Promise<Demo> {
  return (await client.call<{ demo: Demo }>(`${PATH}/findings`, undefined)).demo;
}

export async function removeDemo(client: Client) {
  const params = new URLSearchParams({ query: DEMO_SELECTOR, from: '0', until: 'now' });
  await client.fetch(`api/v1/delete?${params}`, { method: 'POST' });
  await client.fetch(PATH, { method: 'DELETE' });
}
