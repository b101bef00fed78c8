/** Pages of a service that has counts of requests. */

import type { Page } from '@playwright/test';
import { Profile, StringTable } from 'pprof-format';
import { barriers, expect } from './fixtures';
import { sendGo } from './go-profiles';
import { address, cells, MINUTE, query, T0, test } from './scenes';
import { push } from './server';

const MINUTES = 20;

function sendCounts(url: string, name: string, from: number, counts: Record<string, number>) {
  const stringTable = new StringTable();
  const text = (value: string) => stringTable.dedup(value);
  const type = { type: text('requests'), unit: text('count') };
  const profile = new Profile({
    stringTable,
    sampleType: [type],
    periodType: type,
    sample: Object.entries(counts).map(([endpoint, count]) => ({
      locationId: [1],
      value: [count],
      label: [{ key: text('span_name'), str: text(endpoint) }],
    })),
    location: [{ id: 1, line: [{ functionId: 1 }] }],
    function: [{ id: 1, name: text('requests') }],
    timeNanos: BigInt(from) * 1_000_000_000n,
    durationNanos: MINUTE * 1e9,
  });
  return push(url, { name, format: 'pprof' }, new Uint8Array(profile.encode()));
}

/** Version 1 has 6,000 prices of 2 ms and 1,200 searches of 10 ms a minute. Version 2 multiplies the searches and all costs. */
async function deploy(url: string, service: string, searches: number, cost: number) {
  for (let minute = 0; minute < 2 * MINUTES; minute += 1) {
    const isNew = minute >= MINUTES;
    const name = `${service}{version=${isNew ? 2 : 1}}`;
    const from = T0 + minute * MINUTE;
    const counts = { 'GET /price': 6000, 'GET /<b>search': isNew ? 1200 * searches : 1200 };
    const seconds = (isNew ? cost : 1) * 12;
    await sendGo(url, name, from, MINUTE, [
      ['main.serve;main.price', seconds, { span_name: 'GET /price' }],
      ['main.serve;main.search', seconds * (isNew ? searches : 1), { span_name: 'GET /<b>search' }],
    ]);
    await sendCounts(url, name, from, counts);
  }
}

const pageOf = (page: string, service: string) => address(page, T0, 2 * MINUTES * MINUTE, { query: query(service) });

async function compareVersions(page: Page, service: string) {
  const sides = { leftQuery: query(service, 'version="1"'), query: query(service, 'version="2"'), against: 'same' };
  await page.goto(address('diff', T0, 2 * MINUTES * MINUTE, sides));
}

test('a busier endpoint is traffic, and the pages have its requests and the cost of each', async ({ page, server }) => {
  await deploy(server.url, 'mix', 3, 1);
  await compareVersions(page, 'mix');
  await expect(page.locator('.verdict .traffic')).toHaveText(
    'Requests +33 %; cost of each +50 %. GET /<b>search has 3.0 times the requests, at the same cost of each.',
  );
  await expect(page.locator('.verdict h2')).toHaveClass('quiet');
  await expect(page.locator('.functions tbody tr').first()).toContainText('main.search');
  await expect(page.locator('.functions tbody tr').first()).toContainText('traffic of GET /<b>search');
  expect(await barriers(page)).toEqual([]);

  await page.goto(pageOf('request', 'mix'));
  await expect(page.locator('.tile', { hasText: 'Requests' })).toContainText('140/s');
  const row = await cells(page.locator('.endpoints tbody tr').first());
  expect(row).toMatchObject({ Endpoint: 'GET /<b>search', Requests: '40/s', 'Cost of each': '10 ms' });
  await expect(page.getByRole('region', { name: 'Endpoints' })).not.toContainText('Usual');
});

test('requests that all cost more are the verdict, and counts alone are no service', async ({ page, server }) => {
  await deploy(server.url, 'dearer', 1, 1.5);
  await sendCounts(server.url, 'unprofiled', T0, { 'GET /': 60 });
  await compareVersions(page, 'dearer');
  await expect(page.locator('.verdict .mean')).toHaveText('requests cost 50 % more, and no function stands out');
  await expect(page.locator('.verdict h2')).toHaveClass('grew');

  await page.goto(address('', T0, 2 * MINUTES * MINUTE));
  await expect(page.locator('.service', { hasText: 'dearer' })).toBeVisible();
  await expect(page.locator('.service', { hasText: 'unprofiled' })).toHaveCount(0);
});
