/** Tests share one filled server, and fail on anything that a browser complains about. */

import AxeBuilder from '@axe-core/playwright';
import {
  type BrowserContext,
  test as base,
  expect,
  type Page,
  type PlaywrightWorkerOptions,
  type WorkerFixture,
} from '@playwright/test';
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

/** The server takes profiles of any age, at any rate. */
export const WIDE_LIMITS = `
limits:
  reject_older_than: 0s
  ingestion_rate_mb: 1000
  ingestion_burst_size_mb: 1000
`;

/** Profiles of `search` are sampled, in name: nearly all are kept. */
const LIMITS = `${WIDE_LIMITS}
  distributor_usage_groups:
    batch: '{service_name="search"}'
  distributor_sampling:
    usage_groups: { batch: { probability: 0.999999999 } }
`;

type ServerFixture = [WorkerFixture<Server, PlaywrightWorkerOptions>, { scope: 'worker'; timeout: number }];

/** The fixture of a server that the tests of a worker share. */
export function sharedServer(configuration: string, prepare?: (url: string) => Promise<void>): ServerFixture {
  return [
    async ({ browserName: _ }, use) => {
      const server = await start([], configuration);
      await prepare?.(server.url);
      await use(server);
      await server.stop();
    },
    { scope: 'worker', timeout: 300_000 },
  ];
}

export const test = base.extend<{ sound: undefined }, { server: Server }>({
  server: sharedServer(LIMITS, fill),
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

/** Tests on the demo, which is loaded once for all of them. The clock stands at its end. */
export const demoTest = test.extend<object, { end: number }>({
  server: sharedServer(LIMITS),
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

/** The problems of accessibility on a page: of all rules, or of one. */
export async function barriers(page: Page, rule?: string): Promise<string[]> {
  // Further rows are alike, and checking hundreds of them takes long.
  const rules = { 'label-content-name-mismatch': { enabled: true } };
  const { violations } = await new AxeBuilder({ page })
    // The default mode opens another page to merge the results of frames, and the UI has no frames.
    .setLegacyMode()
    .options({ resultTypes: ['violations'], ...(rule ? { runOnly: [rule] } : { rules }) })
    .exclude('tbody tr:nth-child(n+16)')
    .analyze();
  return violations.map(({ id, nodes }) => `${id}: ${nodes.map((n) => n.html).join('\n')}`);
}

/** The body of the next call of a method. */
export function asked(page: Page, method: string, fits: (body: Record<string, unknown>) => boolean = () => true) {
  return page
    .waitForRequest((request) => request.url().endsWith(`/${method}`) && fits(request.postDataJSON()))
    .then((request) => request.postDataJSON() as Record<string, unknown>);
}
