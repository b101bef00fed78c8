/** Every page with the data of the demo, in both themes and at the widths of a phone, a laptop and a large screen. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { APIRequestContext, Request } from '@playwright/test';
import { DOCS, expectReadable, IN_MANUAL, settled } from './appearance';
import { openDemo, openEvidence } from './attention';
import { demoTest, expect, test } from './fixtures';
import { CPU, ROOT } from './server';

const DEPLOY = { service: 'demo-catalog', from: '1.0', to: '1.1', slower: 'regexp.MustCompile' };

const at = (page: string, parameters: Record<string, string>) => `${page}?${new URLSearchParams(parameters)}`;
const cpuOf = (service: string) => `${CPU}{service_name="${service}"}`;
const ofVersion = (version: string) => `${CPU}{service_name="${DEPLOY.service}",version="${version}"}`;
const QUERY = cpuOf(DEPLOY.service);
const VERSIONS = { leftQuery: ofVersion(DEPLOY.from), query: ofVersion(DEPLOY.to), against: 'same' };

/** Uploads the recording of LLVM, which has the longest names, and returns the address that shows it. */
async function uploaded(request: APIRequestContext): Promise<string> {
  const recording = readFileSync(join(ROOT, 'tests/recordings/programs/cpp-cpu.pprof'));
  const data = { name: 'llvm.pprof', profile: recording.toString('base64') };
  const answer = await request.post('adhocprofiles.v1.AdHocProfileService/Upload', { data });
  expect(answer.ok(), await answer.text()).toBe(true);
  return at('adhoc', { id: (await answer.json()).id });
}

/** The address of the regression that the deploy brought, as an alert has it. */
const REGRESSION = at('regression', {
  service: DEPLOY.service,
  type: CPU,
  function: DEPLOY.slower,
  version: DEPLOY.to,
});

const PAGES: Record<string, { path: string | typeof uploaded; ready: string }> = {
  regression: { path: REGRESSION, ready: '.flame-canvas' },
  explore: { path: at('explore', { query: QUERY, from: 'now-40m' }), ready: '.flame-canvas' },
  panel: {
    path: at('explore', { query: QUERY, from: 'now-40m', fn: 'main.slugOf', panel: '1' }),
    ready: '.flame.half',
  },
  block: { path: at('explore', { query: 'block{service_name="demo-shipping"}' }), ready: '.flame-canvas' },
  tree: { path: at('explore', { query: QUERY, view: 'tree' }), ready: '.call' },
  functions: { path: at('explore', { query: cpuOf('demo-search'), view: 'table' }), ready: '.advice-item' },
  compare: { path: at('compare', { query: cpuOf('demo-storefront'), against: 'auto' }), ready: '.flame-canvas' },
  labels: { path: at('label-explorer', { query: QUERY }), ready: '.small-chart canvas' },
  values: { path: at('label-explorer', { query: QUERY, group: 'pod' }), ready: '.functions tbody tr' },
  adhoc: { path: uploaded, ready: '.flame-canvas' },
  status: { path: 'status', ready: '.facts' },
  send: { path: '?send=1', ready: 'pre' },
  demo: { path: '?demo=1', ready: '.first-run .primary' },
};

for (const [name, { path, ready }] of Object.entries(PAGES)) {
  demoTest(`${name} is readable in both themes and at every width`, async ({ page, request }) => {
    const address = typeof path === 'string' ? path : await path(request);
    await expectReadable(page, name, async () => {
      await page.goto(address);
      await expect(page.locator(ready).first()).toBeVisible();
    });
  });
}

demoTest('the first page is readable in both themes and at every width', async ({ page }) => {
  await expectReadable(page, 'services', () => openDemo(page));
});

demoTest(
  'the comparison of a deploy with a finding is readable in both themes and at every width',
  async ({ page }) => {
    await expectReadable(page, 'deploy', async () => {
      await openDemo(page);
      await page.goto(at('diff', VERSIONS));
      await expect(page.locator('.verdict .finding-size')).toBeVisible();
    });
  },
);

demoTest('the evidence of a finding is readable in both themes and at every width', async ({ page }) => {
  await expectReadable(page, 'evidence', async () => {
    await page.goto(REGRESSION);
    await openEvidence(page);
    await expect(page.locator('.changes tbody tr').first()).toBeVisible();
    await page.locator('.verdict').scrollIntoViewIfNeeded();
  });
});

demoTest('the answer starts in the upper third of a laptop screen', async ({ page }) => {
  for (const [path, answer] of [
    ['', '.attention-row'],
    [REGRESSION, '.finding-head .remedy'],
    [at('explore', { query: QUERY }), '.tile'],
    [at('diff', VERSIONS), '.verdict'],
    [at('compare', VERSIONS), '.half-card h2'],
  ] as const) {
    await page.goto(path);
    await expect(page.locator(answer).first()).toBeVisible();
    await settled(page);
    expect((await page.locator(answer).first().boundingBox())?.y, path).toBeLessThanOrEqual(300);
  }
});

demoTest('the graph of a service has 60 % of a laptop screen', async ({ page }) => {
  const open = async (type: string) => {
    await page.goto(at('explore', { query: `${type}{service_name="${DEPLOY.service}"}` }));
    await expect(page.getByRole('application')).toBeVisible();
    await settled(page);
    return (await page.getByRole('application').boundingBox()) ?? { y: 0, width: 0, height: 0 };
  };
  await openDemo(page);
  const cpu = await open(CPU);
  await expect(page.locator('.glance-finding')).toBeVisible();
  expect((cpu.width * Math.min(cpu.height, 900 - cpu.y)) / (1440 * 900)).toBeGreaterThanOrEqual(0.6);
  // The stacks of memory are too few to fill their room, which the line about growth must leave them.
  const memory = await open('inuse_space');
  expect((memory.width * (900 - memory.y)) / (1440 * 900)).toBeGreaterThanOrEqual(0.6);
});

test('the graph is the first stop of the keyboard, and ? lists the keys', async ({ page }) => {
  await page.goto(at('explore', { query: cpuOf('checkout') }));
  await expect(page.getByRole('application')).toBeVisible();
  await expect(page).toHaveTitle('checkout · Flame graph · Flamestore');
  await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('application')).toBeFocused();
  await page.keyboard.press('?');
  await expect(page.getByRole('dialog', { name: 'Help' })).toContainText('Invert the graph');
  await page.keyboard.press('Escape');
  await expect(page.getByRole('application')).toBeFocused();
});

test('docs/ui has the pictures of the manual, and no others', () => {
  expect(new Set(readdirSync(join(DOCS, 'ui')))).toEqual(new Set(IN_MANUAL));
});

test('the first page loads within 150 kB', async ({ page }) => {
  const requests: Request[] = [];
  page.on('requestfinished', (request) => {
    if (/\/assets\/|\/$|icon/.test(request.url())) requests.push(request);
  });
  await page.goto('');
  await expect(page.locator('.service').first()).toBeVisible();
  await settled(page);
  const sizes = await Promise.all(requests.map(async (request) => (await request.sizes()).responseBodySize));
  const total = sizes.reduce((sum, size) => sum + size, 0);
  expect(sizes.length).toBeGreaterThanOrEqual(3);
  expect(total).toBeGreaterThan(10_000);
  expect(total).toBeLessThan(150_000);
});
