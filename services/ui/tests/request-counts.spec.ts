/** Pages of a service that has counts of requests. */

import type { Page } from '@playwright/test';
import { barriers, expect } from './fixtures';
import { deployWithCounts, MINUTES, sendCounts } from './request-counts';
import { address, cells, MINUTE, query, T0, test } from './scenes';

const pageOf = (page: string, service: string) => address(page, T0, 2 * MINUTES * MINUTE, { query: query(service) });

async function compareVersions(page: Page, service: string) {
  const sides = { leftQuery: query(service, 'version="1"'), query: query(service, 'version="2"'), against: 'same' };
  await page.goto(address('diff', T0, 2 * MINUTES * MINUTE, sides));
}

test('a busier endpoint is traffic, and the pages have its requests and the cost of each', async ({ page, server }) => {
  await deployWithCounts(server.url, 'mix', 3, 1);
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
  await deployWithCounts(server.url, 'dearer', 1, 1.5);
  await sendCounts(server.url, 'unprofiled', T0, { 'GET /': 60 });
  await compareVersions(page, 'dearer');
  await expect(page.locator('.verdict .conclusion')).toHaveText('requests cost 50 % more, and no function stands out');
  await expect(page.locator('.verdict h2')).toHaveClass('grew');

  await page.goto(address('', T0, 2 * MINUTES * MINUTE));
  await expect(page.locator('.service', { hasText: 'dearer' })).toBeVisible();
  await expect(page.locator('.service', { hasText: 'unprofiled' })).toHaveCount(0);
});
