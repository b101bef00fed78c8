/** A server with a few minutes of profiles: what its pages say, and where they lead from a dead end. */

import { expectReadable } from './appearance';
import { attention } from './attention';
import { test as base, expect, sharedServer, WIDE_LIMITS } from './fixtures';
import { cells, every, MINUTE, send } from './scenes';
import type { Server } from './server';

const START = Math.floor(Date.now() / 1000 / MINUTE) * MINUTE - 30 * MINUTE;

async function fleet(url: string) {
  const profiles = (name: string, stacks: string) => every(MINUTE, START, 20 * MINUTE, name, stacks);
  await send(
    { url },
    profiles('checkout.cpu', 'main.main;main.priceCart 3000'),
    profiles('mailer.cpu', 'main.main;main.priceCart 20\nmain.main;main.send 10'),
    profiles('mailer.goroutines', 'main.main 3'),
    profiles('billing.cpu', 'com/acme/Billing.main 30'),
  );
}

const test = base.extend<object, { server: Server }>({ server: sharedServer(WIDE_LIMITS, fleet) });

const of = (service: string, others = {}) =>
  `explore?${new URLSearchParams({ query: `{service_name="${service}"}`, ...others })}`;

test('the first page says when judging starts', async ({ page }) => {
  await page.clock.setFixedTime(1000 * (START + 30 * MINUTE));
  await page.goto('');
  await expect(attention(page)).toContainText('Judging starts in about 60 min');
});

test('the search finds a function, and leads to the services that run it', async ({ page }) => {
  const found = page.getByRole('region', { name: 'Functions' }).locator('tbody tr');
  await expectReadable(page, 'search', async () => {
    await page.goto('');
    await page.getByLabel('Search services').fill('pricecart');
    await expect(found).toHaveText([/^main\.priceCart/]);
  });
  await found.getByRole('link').click();
  await expect(page.locator('tbody tr')).toHaveText([/^checkout/, /^mailer/]);
});

test('a misspelt service leads to the right one', async ({ page }) => {
  await page.goto(of('chekout'));
  await page.locator('.empty').getByRole('link', { name: 'checkout' }).click();
  await expect(page.locator('.mean h2')).toHaveText('0.5 cores');
});

test('an empty range leads to the newest profiles of its service', async ({ page }) => {
  await page.goto(of('checkout', { from: 'now-5m' }));
  await page.getByRole('button', { name: 'Show the hour before it' }).click();
  await expect(page.locator('.mean h2')).toHaveText('0.5 cores');
});

test('only the CPU time of a nearly idle service in Go is said to be undercounted', async ({ page }) => {
  await page.goto('');
  await expect(page.locator('.service .inexact')).toHaveAttribute('title', /nearly idle/);
  expect(await cells(page.locator('.service', { has: page.locator('.inexact') }))).toMatchObject({ Service: 'mailer' });
  await page.goto(of('mailer'));
  await expect(page.locator('.marks')).toContainText('May be undercounted');
  await page.goto(of('billing'));
  await expect(page.locator('.mean h2')).toHaveText('5 mcores');
  await expect(page.locator('.marks')).toHaveCount(0);
  await page.goto(of('checkout', { keep: 'main.priceCart' }));
  await expect(page.locator('.mean h2')).toBeVisible();
  await expect(page.locator('.marks')).toHaveCount(0);
});
