/** Regressions on the first page and on their own page, and deploys in timelines. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from '@playwright/test';
import { expectReadable } from './appearance';
import { attention, openEvidence } from './attention';
import { barriers, test as base, expect, loaded, WIDE_LIMITS } from './fixtures';
import { address, DAY, every, HOUR, MINUTE, type Profile, pointAt, query, send, steady, T0, times } from './scenes';
import { type Server, start } from './server';

const SLOWER = 'xml.<img/src=x>&Encode';
const VERSION = '2+<b>&"';

/**
 * Four pods with one core each for two hours, then a deploy that adds `more` cores to each in one function. Its share of
 * a core is 10 % before. `after` is the length of the new version in seconds.
 */
function deploy(service: string, at: number, after: number, more: number): Profile[] {
  const stacks = (extra: number) => `main;serve;work 10800\nmain;serve;${SLOWER} ${1200 + 12000 * extra}`;
  return times(4, (i) => [
    ...every(2 * MINUTE, at - 2 * HOUR, 2 * HOUR, `${service}.cpu{version=1,pod=old-${i}}`, stacks(0)),
    ...every(2 * MINUTE, at, after, `${service}.cpu{version=${VERSION},pod=new-${i}}`, stacks(more)),
  ]);
}

/** Two services were deployed half an hour ago. The evaluation starts after a restart, so that it sees all their profiles. */
const test = base.extend<object, { server: Server }>({
  server: [
    async ({ browserName: _ }, use) => {
      const dir = mkdtempSync(join(tmpdir(), 'flamestore-ui-'));
      const data = [`-storage.filesystem.dir=${dir}/bucket`, `-pyroscopedb.data-path=${dir}/local`];
      const filling = await start([...data, '-regressions.enabled=false'], WIDE_LIMITS);
      const at = Math.floor(Date.now() / 1000 / MINUTE) * MINUTE - 30 * MINUTE;
      await send(filling, deploy('cart', at, 30 * MINUTE, 0.2), deploy('search', at, 30 * MINUTE, 0.5));
      await filling.stop();
      const server = await start([...data, '-regressions.evaluation-interval=1s'], WIDE_LIMITS);
      await use(server);
      await server.stop();
      rmSync(dir, { recursive: true });
    },
    { scope: 'worker', timeout: 300_000 },
  ],
});

/** The queries of the requests that analyse profiles. */
function analyses(page: Page): string[] {
  const asked: string[] = [];
  page.on('request', (request) => {
    const url = new URL(request.url());
    if (url.pathname === '/api/v1/regressions') asked.push(url.searchParams.get('query') ?? '');
  });
  return asked;
}

const shares = (page: Page) => page.getByRole('region', { name: 'Function over time' });
const fact = (page: Page, name: string) => page.locator('.facts div', { hasText: name }).locator('dd');

test('an earlier range is analysed on request only, and a finding opens with the keyboard', async ({
  page,
  server,
}) => {
  const at = T0 + DAY;
  await send(server, deploy('shop', at, HOUR, 0.2), every(MINUTE, at, 2 * MINUTE, 'young.cpu', 'main;work 10'));
  const asked = analyses(page);
  await page.goto(address('', at - HOUR, 2 * HOUR));
  await expect(page.locator('.service')).toHaveCount(2);
  await loaded(page);
  expect(asked).toEqual([]);

  await page.getByRole('button', { name: 'Look for regressions' }).press('Enter');
  await page.getByRole('combobox', { name: /^Service to analyse/ }).press('Enter');
  const row = attention(page).getByRole('link', { name: /^Slower shop / });
  await expect(row).toContainText(`shop needs 20 % more CPU since ${VERSION} serve spends the extra time in ${SLOWER}`);
  await attention(page).getByText('Not examined for slower code: 1 service').press('Enter');
  await expect(attention(page).getByText(/^young, CPU time: \w/)).toBeVisible();

  await row.press('Enter');
  await expect(page.getByRole('heading', { level: 1 })).toHaveText(`shop needs 20 % more CPU since ${VERSION}`);
  await expect(await pointAt(page, 0.75)).toContainText(/serve: 4\.8 cores\s*the whole service: 4\.8 cores/);
  await expect(page.locator('.facts, .verdict, .changes')).toHaveCount(0);
  await openEvidence(page);
  await expect(fact(page, 'Share of the service')).toContainText('10 % → 25 % ±');
  await expect(page.locator('.changes tbody tr').first()).toContainText(SLOWER);
  await expect(await pointAt(page, 0.25, shares(page))).toContainText('1: 10 %');
  await expect(await pointAt(page, 0.75, shares(page))).toContainText(`${VERSION}: 25 %`);
  await expect(page.getByRole('button', { name: /^Accept/ })).toHaveCount(1);
  const link = page.url();
  await page.goBack();
  await expect(row).toBeVisible();
  await page.reload();
  await expect(row).toBeVisible();
  await page.getByRole('button', { name: 'Clear these results' }).click();
  await expect(row).toHaveCount(0);
  expect(asked).toEqual(['']);

  // A copied address analyses its own service.
  await page.goto(link);
  await openEvidence(page);
  await expect(fact(page, 'Cost')).toHaveText('+0.8 cores');
  expect(asked).toEqual(['', query('shop')]);
  await page.getByRole('link', { name: 'Explore the function' }).click();
  await expect(page.getByRole('button', { name: 'Service: shop' })).toBeVisible();
  await page.goto(link.replace('function=xml', 'function=other'));
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('This regression was not found');
});

async function analyse(page: Page, service: string, from: number, length: number) {
  await page.goto(address('', from, length));
  await page.getByRole('button', { name: 'Look for regressions' }).click();
  await page.getByRole('option', { name: service }).click();
  return attention(page).getByRole('link', { name: new RegExp(`^Slower ${service} `) });
}

test('the causes of a deploy share a row, and each leads to frames that have lines', async ({ page, server }) => {
  const at = T0 + DAY + 6 * HOUR;
  // Three pods of one core. The deploy moves all lines, and adds 1 and 0.5 cores to each pod.
  const before = 'serve (shop.py:3);work (shop.py:20) 9600\nserve (shop.py:4);tax (shop.py:30) 2400';
  const after = `serve (shop.py:5);work (shop.py:22) 9600\nserve (shop.py:6);tax (shop.py:32) 2400
serve (shop.py:7);cart (shop.py:40);compile (/usr/lib/python3.12/re/__init__.py:228) 12000
serve (shop.py:8);price (shop.py:50) 6000`;
  const pod = (i: number) => [
    ...every(2 * MINUTE, at - 2 * HOUR, 2 * HOUR, `two.cpu{version=1,pod=old-${i}}`, before),
    ...every(2 * MINUTE, at, HOUR, `two.cpu{version=2,pod=new-${i}}`, after),
  ];
  await send(server, times(3, pod));
  const rows = await analyse(page, 'two', at - HOUR, 2 * HOUR);
  await expect(rows).toHaveText([/two needs 150 % more CPU since.* cart.* Also: price/]);
  await rows.click();
  const parts = page.locator('.finding-head .parts');
  await parts.filter({ hasText: 'Also in this incident' }).getByRole('link').click();
  await expect(parts.first()).toHaveText(/\+50 % in price.*, \+100 % in other causes\.$/);
  await expect(page.locator('.finding-head .cause')).toContainText('at shop.py:50');
  await openEvidence(page);
  await expect(await pointAt(page, 0.75, shares(page))).toContainText('2: 20 %');

  const search = page.getByLabel('Search functions');
  for (const text of ['tax (shop.py)', 'tax (shop.py:32)']) {
    await search.fill(text);
    await expect(page.locator('.changes tbody tr')).toHaveText([/^tax \(shop\.py\)/]);
    await expect(page.locator('.found')).toContainText(text.includes(':') ? 'in 1 frame' : 'in 2 frames');
  }
  await page.getByRole('button', { name: 'Next match' }).click();
  await page.locator('.selected-frame').getByRole('button', { name: 'Callers and callees' }).click();
  await expect(fact(page, 'With callees')).toContainText('200 mcores → 200 mcores');
  await page.getByRole('link', { name: 'Explore the function' }).click();
  // 1.5 cores in one of two hours.
  await expect(page.locator('.mean')).toContainText('0.75 cores on average');
});

test('a canary that is slower everywhere has no function to open', async ({ page, server }) => {
  const at = T0 + DAY + 12 * HOUR;
  await send(
    server,
    times(3, (i) => steady(`canary.cpu{version=1,pod=old-${i}}`, 1, at - HOUR, 90 * MINUTE)),
    steady('canary.cpu{version=2,pod=new}', 1.5, at, 30 * MINUTE),
  );
  const row = await analyse(page, 'canary', at - 30 * MINUTE, HOUR);
  await expect(row).toContainText('50 % more CPU');
  await row.click();
  await expect(page.getByRole('heading', { level: 1 })).toContainText('50 % more CPU');
  await expect(page.locator('.finding-head .cause')).toContainText('or it has more load');
  await openEvidence(page);
  await expect(await pointAt(page, 0.9, shares(page))).toContainText(/2: 1\.5 cores\s*1: 1\.0 cores/);
  await page.getByRole('link', { name: 'Explore the service' }).click();
  await expect(page.getByRole('application')).toBeVisible();
});

test('a finding of 300 pods with long names of Java fits each screen, and so does an empty range', async ({
  page,
  server,
}) => {
  const at = T0 + DAY + 18 * HOUR;
  const service = 'order-fulfilment-reconciliation-backend-eu-central';
  const own = 'com/example/fulfilment/reconciliation/infrastructure/AbstractTransactionalLedgerEntryRepository.loadAll';
  const library = 'org/hibernate/sql/results/graph/entity/internal/EntityDelayedFetchInitializer.resolveInstance';
  const stacks = (extra: number) =>
    `java/lang/Thread.run;${own} 54000\njava/lang/Thread.run;${own};${library} ${6000 + extra}`;
  const pod = (i: number) => [
    ...every(10 * MINUTE, at - 30 * MINUTE, 30 * MINUTE, `${service}.cpu{version=1,pod=old-${i}}`, stacks(0)),
    ...every(10 * MINUTE, at, 30 * MINUTE, `${service}.cpu{version=2,pod=new-${i}}`, stacks(30000)),
  ];
  await send(server, times(300, pod));
  const row = attention(page).getByRole('link', { name: /^Slower order-/ });
  await expectReadable(page, 'long-names', async () => {
    await analyse(page, service, at - 30 * MINUTE, HOUR);
    await expect(row).toContainText('50 % more CPU');
    await expect(row.locator('.cause')).toHaveText(/^AbstractTransactionalLedgerEntryRepository\.loadAll /);
  });
  await expectReadable(page, 'long-names-finding', async () => {
    await row.click();
    await expect(page.getByRole('application')).toBeVisible();
  });
  await expectReadable(page, 'empty-range', async () => {
    await page.goto(address('', at + 3 * HOUR, HOUR));
    await expect(page.getByRole('heading', { name: 'No profiles in this time range' })).toBeVisible();
  });
});

test('deploys are marked in the timelines of a service', async ({ page, server }) => {
  const at = T0;
  await send(server, deploy('marked', at, HOUR, 0));
  for (const path of ['explore', 'diff']) {
    await page.goto(address(path, at - HOUR, 2 * HOUR, { query: query('marked'), sides: '1' }));
    await expect(page.getByRole('list', { name: 'Deploys' }).getByRole('listitem')).toHaveText([VERSION]);
  }
  await page.goto(address('explore', at - HOUR, 2 * HOUR, { query: query('marked') }));
  const mark = await page.getByRole('listitem', { name: /^Deploy of/ }).boundingBox();
  const plot = await page.locator('.timeline .u-over').boundingBox();
  expect(mark && plot && (mark.x - plot.x) / plot.width).toBeCloseTo(0.5, 2);
  await expect(await pointAt(page, 0.504)).toContainText(`Deploy of ${VERSION}, after 1`);
  await page.getByRole('list', { name: 'Deploys' }).getByRole('link', { name: VERSION }).click();
  await expect(page.locator('.verdict')).toContainText('1 core → 1 core per instance');
  expect(new URL(page.url()).searchParams.get('leftQuery')).toBe(query('marked', 'version="1"'));
});

test('open regressions are listed by cost, and one can be accepted and opened again', async ({ page }) => {
  const stored = async () => (await (await page.request.get('api/v1/regressions/current')).json()).regressions;
  await expect.poll(stored).toHaveLength(2);
  const asked = analyses(page);
  await page.goto('');
  const list = attention(page);
  await expect(list.getByRole('link')).toHaveText([/^Slower search .*50 % more CPU/, /^Slower cart .*20 % more CPU/]);
  await page.setViewportSize({ width: 390, height: 844 });
  expect(await barriers(page)).toEqual([]);
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);

  await page.locator('.service-main', { hasText: 'cart' }).click();
  await expect(page.locator('.glance')).toContainText('Slower: 20 % more CPU, in serve');

  // The server writes the link of the alert.
  await page.goto((await stored())[0].link);
  await page.getByRole('button', { name: 'Accept as the new normal' }).click();
  await page.getByLabel('Reason').fill('<b>TLS</b> & co');
  await page.getByLabel('Your name').fill('alice');
  await page.getByLabel('Open again').selectOption('In a week');
  expect(await barriers(page)).toEqual([]);
  await page.getByRole('button', { name: 'Accept', exact: true }).click();
  await expect(page.locator('.finding-head')).toContainText('Slower accepted');
  await expect(page.locator('.finding-head')).toContainText(/Accepted by alice until .+: <b>TLS<\/b> & co/);
  await page.getByRole('link', { name: 'Services' }).click();
  await expect(list.getByRole('link')).toHaveText([/^Slower cart/]);
  await list.getByText('1 ended or accepted').click();
  await list.getByRole('link', { name: /^Slower search/ }).click();
  await page.getByRole('button', { name: 'Open again' }).click();
  await expect(page.locator('.finding-head')).toContainText(/Slower began \d+ min ago/);
  expect(asked).toEqual([]);
});

test('a finding that version 0.5 has stored shows its summary', async ({ page }) => {
  const current = async () => (await page.request.get('api/v1/regressions/current')).json();
  await expect.poll(async () => (await current()).regressions).toHaveLength(2);
  const json = await current();
  const { topic, size, headline, cause, source, ...stored } = json.regressions[0];
  const summary = 'search 2: Encode takes 40 % of CPU instead of 10 %';
  await page.route('**/api/v1/regressions/current', (route) =>
    route.fulfill({ json: { ...json, regressions: [{ ...stored, summary }] } }),
  );
  await page.goto('');
  await attention(page)
    .getByRole('link', { name: `Slower ${summary}` })
    .click();
  await expect(page.getByRole('heading', { level: 1 })).toHaveText(summary);
  await expect(page.getByRole('application')).toBeVisible();
});
