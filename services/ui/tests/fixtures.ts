/** Tests share one filled server, and fail on anything that a browser complains about. */

import { type BrowserContext, test as base, expect, type Page } from '@playwright/test';
import { fill, fillWithDemo, type Server, start } from './server';

export { expect };

/** Anything that went wrong in pages of a context. Queries that a newer one replaced are broken off on purpose. */
export function watch(context: BrowserContext, url: string, allowed: readonly number[] = []): string[] {
  const problems: string[] = [];
  context.on('console', (message) => {
    const refused = allowed.some((status) => message.text().includes(`status of ${status}`));
    if (message.type() === 'error' && !refused) problems.push(`console: ${message.text()}`);
  });
  context.on('weberror', (error) => problems.push(`page: ${error.error().stack}`));
  context.on('request', (request) => {
    const { origin, protocol } = new URL(request.url());
    if (origin !== new URL(url).origin && !['blob:', 'data:'].includes(protocol))
      problems.push(`foreign host: ${request.url()}`);
  });
  context.on('requestfailed', (request) => {
    const reason = request.failure()?.errorText ?? '';
    if (reason !== 'net::ERR_ABORTED') problems.push(`${reason}: ${request.url()}`);
  });
  context.on('response', (response) => {
    if (response.status() >= 400 && !allowed.includes(response.status()))
      problems.push(`${response.status()}: ${response.url()}`);
  });
  return problems;
}

/** Profiles of any age are taken. Those of `search` are sampled, in name: nearly all are kept. */
const LIMITS = `
limits:
  reject_older_than: 0s
  ingestion_rate_mb: 1000
  ingestion_burst_size_mb: 1000
  distributor_usage_groups:
    batch: '{service_name="search"}'
  distributor_sampling:
    usage_groups: { batch: { probability: 0.999999999 } }
`;

export const test = base.extend<{ sound: undefined }, { server: Server }>({
  server: [
    async ({ browserName: _ }, use) => {
      const server = await start([], LIMITS);
      await fill(server.url);
      await use(server);
      await server.stop();
    },
    { scope: 'worker', timeout: 300_000 },
  ],
  baseURL: async ({ server }, use) => use(server.url),
  sound: [
    async ({ context, server }, use) => {
      const problems = watch(context, server.url);
      await use(undefined);
      expect(problems).toEqual([]);
    },
    { auto: true },
  ],
});

/** Tests on a day of the demo's history: real programs, several pods, noise and a deploy. The clock stands at its end. */
export const demoTest = test.extend<object, { end: number }>({
  server: [
    async ({ browserName: _ }, use) => {
      const server = await start([], LIMITS);
      await use(server);
      await server.stop();
    },
    { scope: 'worker', timeout: 300_000 },
  ],
  end: [async ({ server }, use) => use(await fillWithDemo(server.url)), { scope: 'worker', timeout: 600_000 }],
  context: async ({ context, end }, use) => {
    await context.clock.setFixedTime(end);
    await use(context);
  },
});

/** Waits until no part of the page is loading. */
export async function loaded(page: Page) {
  await expect(page.locator('[aria-busy="true"], .answer.stale')).toHaveCount(0);
}

/** The body of the next call of a method. */
export function asked(page: Page, method: string, fits: (body: Record<string, unknown>) => boolean = () => true) {
  return page
    .waitForRequest((request) => request.url().endsWith(`/${method}`) && fits(request.postDataJSON()))
    .then((request) => request.postDataJSON() as Record<string, unknown>);
}
