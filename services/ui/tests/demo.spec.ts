/** Loading and removing the demo, on a server with default limits. */

import { type Page, test } from '@playwright/test';
import { expectReadable } from './appearance';
import { attention } from './attention';
import { expect, watch } from './fixtures';
import { push, shell, start } from './server';

const FINDINGS = 5;
const TENANT = { 'X-Scope-OrgID': 'shop' };
const LOADING = { timeout: 240_000 };

const findings = (page: Page) => attention(page).locator('.attention-row:has(.age)');
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();

async function openMenu(page: Page, name: string) {
  await press(page, 'Menu');
  await page.getByRole('link', { name, exact: true }).click();
}

/** The loads that have stored profiles, and the CPU time of the demo in seconds. */
async function stored(page: Page) {
  const get = async (path: string) => (await page.request.get(path, { headers: TENANT })).json();
  const costs = await get('api/v1/costs?by=flamestore_demo&from=now-1h&query=cpu{flamestore_demo!=""}');
  return { loads: costs.rows.length, seconds: Math.round(costs.total * costs.seconds) };
}

test('the demo is loaded once, whatever interrupts it and however many browsers load it', async ({ browser }) => {
  const server = await start(['-auth.multitenancy-enabled']);
  const contexts = await Promise.all([0, 1].map(() => browser.newContext({ baseURL: server.url })));
  const problems = contexts.map((context) => watch(context, server.url, [401, 429, 503]));
  const [page, other] = (await Promise.all(contexts.map((context) => context.newPage()))) as [Page, Page];

  await test.step('an error stops the load, and after a reload it goes on', async () => {
    const recordings: string[] = [];
    page.on('response', (response) => response.url().endsWith('.gzip') && recordings.push(response.url()));
    await page.goto('');
    await page.getByLabel('Tenant', { exact: true }).fill('shop');
    await press(page, 'Continue');
    await expectReadable(page, 'empty', () =>
      expect(page.getByRole('heading', { name: 'No profiles yet' })).toBeVisible(),
    );
    await expect(page.locator('pre').first()).toContainText("-H 'X-Scope-OrgID: shop'");
    await expect(page.locator('.command-line')).toContainText("--tenant 'shop' record --service");
    expect(recordings).toEqual([]);
    let pushes = 0;
    await page.route('**/Push', (route) => {
      pushes += 1;
      return [3, 5].includes(pushes) ? route.fulfill({ status: 503, body: 'no upstream' }) : route.continue();
    });
    await press(page, 'Load demo data');
    await expect(page.getByRole('alert')).toContainText(/The demo stopped after 2 of \d+ series: .*no upstream/);
    await press(page, 'Try again');
    await expect(page.getByRole('alert')).toContainText('The demo stopped after 3 of');
    await page.unrouteAll();
    await expectReadable(page, 'incomplete', async () => {
      await page.reload();
      await expect(page.getByText('The demo is incomplete')).toBeVisible();
    });
    await press(page, 'Load the rest');
    await expect(findings(page)).toHaveCount(FINDINGS, LOADING);
    await expect(page.locator('.service')).toHaveCount(6);
    await expect(page).toHaveURL(/from=now-\d\dm$/);
    await expect(page.getByText('The demo is incomplete')).toHaveCount(0);
  });
  const once = await stored(page);

  await test.step('it belongs to one tenant, and stands beside other services', async () => {
    await other.goto('?tenant=other');
    await expect(other.getByRole('heading', { name: 'No profiles yet' })).toBeVisible();
    await openMenu(page, 'Send profiles');
    await shell((await page.locator('pre').innerText()).trim(), {});
    for (const name of ['demo-catalog.cpu', 'demo-llvm.cpu{pod=demo-llvm-7d9f8c6b5-b2c4d}'])
      await push(server.url, { name, format: 'folded', from: 'now-2m', until: 'now-1m' }, 'main 1', TENANT);
    await other.goto('?tenant=shop');
    await expect(other.locator('.service')).toHaveCount(8);
    await expect(findings(other)).toHaveCount(FINDINGS);
    await expect(attention(other)).toContainText('Examined 6 services');
  });

  await test.step('its removal leaves the other profiles, and no finding in any browser', async () => {
    await openMenu(page, 'Demo');
    await press(page, 'Show it');
    await press(page, 'Remove the demo…');
    await press(page, 'Remove the demo');
    // Two of them have the same cost, so their order is open.
    const names = async () => (await page.locator('.service-main').allInnerTexts()).sort();
    await expect.poll(names).toEqual(['demo', 'demo-catalog', 'demo-llvm']);
    await expect(page.locator('.attention-row')).toHaveCount(0);
    await other.reload();
    await expect(other.locator('.service')).toHaveCount(3);
    await expect(other.locator('.attention-row')).toHaveCount(0);
  });

  await test.step('two browsers with different clocks load one demo', async () => {
    await other.clock.setFixedTime(Date.now() - 120_000);
    for (const one of [page, other]) {
      await openMenu(one, 'Demo');
      await expect(one.getByRole('button', { name: 'Load demo data' })).toBeVisible();
    }
    await Promise.all([page, other].map((one) => press(one, 'Load demo data')));
    for (const one of [page, other]) await expect(findings(one)).toHaveCount(FINDINGS, LOADING);
    expect(await stored(page)).toEqual({ loads: 1, seconds: once.seconds });
  });
  expect(problems.flat()).toEqual([]);
  await Promise.all(contexts.map((context) => context.close()));
  await server.stop();
});

test('a demo whose rest is too old for the server is replaced', async ({ browser }) => {
  const server = await start(['-auth.multitenancy-enabled']);
  const page = await browser.newPage({ baseURL: server.url });
  const started = await page.request.post(`api/v1/demo?until=${Date.now() - 30 * 60_000}`, { headers: TENANT });
  const name = `demo-catalog.cpu{flamestore_demo=${(await started.json()).demo.id}}`;
  await push(server.url, { name, format: 'folded', from: 'now-35m', until: 'now-34m' }, 'main 1', TENANT);
  await page.goto('?tenant=shop');
  await press(page, 'Load the rest');
  await expect(findings(page)).toHaveCount(FINDINGS, LOADING);
  expect((await stored(page)).loads).toBe(1);
  await page.close();
  await server.stop();
});
