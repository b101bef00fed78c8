/** Every page in both themes and at the widths of a phone, a laptop and a large screen. */

import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import AxeBuilder from '@axe-core/playwright';
import type { APIRequestContext, Page, Request } from '@playwright/test';
import { expect, loaded, test } from './fixtures';
import { CPU, RECORDINGS } from './server';

const QUERY = `${CPU}{service_name="checkout"}`;
const WIDTHS = { phone: [390, 844], desktop: [1440, 900], wide: [2560, 1300] } as const;

/** Uploads a recording of a real JVM, and returns the address that shows it. */
async function uploaded(request: APIRequestContext): Promise<string> {
  const recording = gunzipSync(readFileSync(join(RECORDINGS, 'async-profiler-4.5.jfr.gz')));
  const data = { name: 'checkout-2026-01-31.jfr', profile: recording.toString('base64') };
  const answer = await request.post('adhocprofiles.v1.AdHocProfileService/Upload', { data });
  expect(answer.ok(), await answer.text()).toBe(true);
  return `adhoc?${new URLSearchParams({ id: (await answer.json()).id })}`;
}

const PAGES: Record<string, { path: string | typeof uploaded; ready: string }> = {
  services: { path: '', ready: '.service' },
  explore: { path: `explore?${new URLSearchParams({ query: QUERY })}`, ready: '.flame-canvas' },
  difference: { path: `diff?${new URLSearchParams({ query: QUERY, against: '1d' })}`, ready: '.functions tbody tr' },
  compare: { path: `compare?${new URLSearchParams({ query: QUERY, against: '1d' })}`, ready: '.flame-canvas' },
  labels: {
    path: `label-explorer?${new URLSearchParams({ query: QUERY, group: 'region' })}`,
    ready: '.functions tbody tr',
  },
  adhoc: { path: uploaded, ready: '.flame-canvas' },
  status: { path: 'status', ready: '.facts' },
};

async function settled(page: Page) {
  await page.waitForLoadState('networkidle');
  await loaded(page);
  // Contrast is wrong while a colour or an opacity changes.
  await page.waitForFunction(() => !document.getAnimations().some((one) => one instanceof CSSTransition));
}

for (const [name, { path, ready }] of Object.entries(PAGES)) {
  test(`${name} is readable in both themes and at every width`, async ({ page, request }) => {
    const address = typeof path === 'string' ? path : await path(request);
    for (const theme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme: theme, reducedMotion: 'reduce' });
      await page.goto(address);
      await expect(page.locator(ready).first()).toBeVisible();
      await settled(page);
      const { violations } = await new AxeBuilder({ page }).analyze();
      const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
      expect(serious.map(({ id, nodes }) => `${id}: ${nodes.map((n) => n.html).join('\n')}`)).toEqual([]);
      for (const [kind, [width, height]] of Object.entries(WIDTHS)) {
        await page.setViewportSize({ width, height });
        const overflow = () =>
          page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
        await expect.poll(overflow, `${name} is wider than a ${kind}`).toBe(0);
        const folder = process.env.SCREENSHOTS;
        if (folder && kind !== 'wide') {
          mkdirSync(folder, { recursive: true });
          await settled(page);
          await page.screenshot({ path: join(folder, `${name}-${kind}-${theme}.png`) });
        }
      }
      await page.setViewportSize({ width: 1440, height: 900 });
    }
  });
}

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

test('the flame graph draws 100,000 frames', async ({ page }) => {
  await page.goto('bench');
  const table = page.locator('[data-result]');
  await expect(table).toBeVisible({ timeout: 240_000 });
  const result = JSON.parse((await table.getAttribute('data-result')) ?? '{}');
  expect(result.nodes).toBeGreaterThan(90_000);
  console.log(JSON.stringify(result));
});
