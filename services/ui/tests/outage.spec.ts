/** A page has one banner while the server is down, and its button restores all of the page. */

import type { Page, Route } from '@playwright/test';
import { barriers, test as base, expect, loaded } from './fixtures';
import { query } from './scenes';

/** The browser complains about each failed request. */
const test = base.extend({ sound: async ({ browserName: _ }, use) => use(undefined) });

const SERVICE = `explore?${new URLSearchParams({ query: query('checkout') })}`;
const gateway = (status: number) => (route: Route) =>
  route.fulfill({ status, contentType: 'text/html', body: '<html><h1>Bad Gateway</h1></html>' });
const OUTAGES = {
  'no connection': (route: Route) => route.abort(),
  'a proxy': gateway(502),
  'a slow proxy': gateway(504),
};

async function tryAgain(page: Page) {
  await expect(page.getByRole('alert').first()).toBeVisible();
  await loaded(page);
  await expect(page.getByRole('alert')).toHaveText([/^The server does not answer/]);
  await page.unrouteAll();
  await page.getByRole('button', { name: 'Try again' }).press('Enter');
  await expect(page.getByRole('alert')).toHaveCount(0);
  await loaded(page);
}

for (const [name, fail] of Object.entries(OUTAGES)) {
  test(`with ${name}, a service has one banner, and gets all its parts back`, async ({ page }) => {
    await page.route(/querier\.v1|api\/v1\/(?!session)/, fail);
    await page.goto(SERVICE);
    await tryAgain(page);
    await expect(page.getByRole('application')).toBeVisible();
    await expect(page.getByLabel('Group by').getByRole('option')).toContainText(['region', 'version']);
    await expect(page.locator('.tile').first()).toBeVisible();
  });
}

test('the first page gets its findings back too', async ({ page }) => {
  await page.route(/querier\.v1|api\/v1\/(?!session)/, gateway(502));
  await page.goto('');
  await expect(page.getByText('The stored regressions are not available')).toBeVisible();
  expect(await barriers(page)).toEqual([]);
  await tryAgain(page);
  await expect(page.locator('.service').first()).toBeVisible();
  await expect(page.getByText('not available')).toHaveCount(0);
});

test('a page whose code could not be loaded returns', async ({ page }) => {
  await page.goto('');
  await expect(page.locator('.service').first()).toBeVisible();
  await loaded(page);
  await page.route('**/*', (route) => route.abort());
  await page.getByRole('link', { name: 'Files' }).click();
  // The browser would replace the page with its own error if this loaded it again.
  const checked = page.waitForEvent('requestfailed', (request) => new URL(request.url()).pathname === '/');
  await page.getByRole('button', { name: 'Try again' }).click();
  await checked;
  await tryAgain(page);
  await expect(page.getByRole('button', { name: /^Drop profiles/ })).toBeVisible();
});

test('without a session, nothing is offered that needs a role', async ({ page }) => {
  const upload = page.getByLabel('Profiles to upload');
  await page.route('**/api/v1/session', (route) => route.fulfill({ status: 500, body: 'broken' }));
  await page.goto('adhoc');
  await expect(page.getByRole('alert')).toContainText('broken');
  await expect(upload).toHaveCount(0);
  expect(await barriers(page)).toEqual([]);
  await page.unrouteAll();
  await page.getByRole('button', { name: 'Try again' }).click();
  await expect(upload).toHaveCount(1);

  // A proxy does not pass the route.
  await page.route('**/api/v1/session', (route) => route.fulfill({ status: 404 }));
  await page.reload();
  await expect(page.getByText('Uploads need the role editor')).toBeVisible();
});
