/** The choice of a baseline, and the words for two sides. */

import type { Page } from '@playwright/test';
import { expect, loaded } from './fixtures';
import { address, baselineMenu, every, HOUR, MINUTE, query, send, T0, test, times } from './scenes';

async function pick(page: Page, name: string) {
  await baselineMenu(page).click();
  await page.getByRole('button', { name, exact: true }).click();
}

test('another baseline ends the comparison of two values of a label', async ({ page, server }) => {
  await send(
    server,
    every(MINUTE, T0 - HOUR, 1.5 * HOUR, 'two-values.cpu{version=1,pod=a}', 'main;work 600'),
    every(MINUTE, T0 + HOUR / 2, HOUR / 2, 'two-values.cpu{version=2,pod=b}', 'main;work 1200'),
  );
  await page.goto(address('diff', T0, HOUR, { query: query('two-values') }));
  for (const [baseline, title] of [
    ['Period before', 'Period before'],
    ['Automatic', 'Version before'],
  ] as const) {
    await pick(page, 'Two values of a label');
    for (const name of ['version', '1', '2']) await page.getByRole('option', { name, exact: true }).click();
    await expect(baselineMenu(page)).toContainText('version="1" → version="2"');
    await pick(page, baseline);
    await expect(baselineMenu(page)).toContainText(title);
    await loaded(page);
    await expect(page.locator('.verdict')).toContainText(
      title === 'Period before' ? '100 mcores → 150 mcores' : '100 mcores → 200 mcores',
    );
  }
});

test('where the sides touch, each keeps its own end', async ({ page, server }) => {
  await send(server, every(MINUTE, T0 - HOUR, 2 * HOUR, 'touching.cpu', 'main;work 600'));
  await page.goto(address('diff', T0, HOUR, { query: query('touching') }));
  await loaded(page);
  await page.locator('.brush.left .brush-end.end').hover();
  await page.mouse.down();
  await page.mouse.move(400, 150);
  await page.mouse.up();
  await expect(page).toHaveURL(/leftUntil=/);
  const params = new URL(page.url()).searchParams;
  expect(Number(params.get('leftUntil'))).toBeLessThan(1000 * T0);
  expect(params.get('from')).toBe(String(T0));
});

test('a typed time needs no leading zero, and its day must exist', async ({ page }) => {
  await page.goto('?costs=service');
  await page.getByRole('button', { name: /^Time range: / }).click();
  await page.getByLabel('Until').fill('2026-03-05 10:00');
  await page.getByLabel('From').fill('2026-02-31');
  await expect(page.getByRole('button', { name: 'Apply' })).toBeDisabled();
  await page.getByLabel('From').fill('2026-03-05 9:00');
  await page.getByRole('button', { name: 'Apply' }).click();
  await expect(page.getByRole('button', { name: 'Time range: 2026-03-05 09:00 – 10:00' })).toBeVisible();
});

test('the verdict names the file of a function that has a namesake', async ({ page, server }) => {
  const stacks = (views: number) =>
    `main (app.py:1);get (views.py:2) ${views}\nmain (app.py:1);get (cache.py:2) 3000\nmain (app.py:1);put (cache.py:9) 3000`;
  await send(
    server,
    every(MINUTE, T0 - HOUR / 2, HOUR / 2, 'namesakes.cpu', stacks(600)),
    every(MINUTE, T0, HOUR / 2, 'namesakes.cpu', stacks(1800)),
  );
  await page.goto(address('diff', T0, HOUR / 2, { query: query('namesakes') }));
  await expect(page.locator('.verdict .mean')).toContainText('get (views.py) +');
});

test('the handler of another endpoint has not moved', async ({ page, server }) => {
  const endpoint = (name: string) =>
    every(
      MINUTE,
      T0,
      HOUR / 2,
      `handlers.cpu{span_name=${name}}`,
      `main;serve;${name};render 1200\nmain;serve;route 3000`,
    );
  await send(
    server,
    times(2, (i) => endpoint(i ? 'showCart' : 'showItem')),
  );
  const sides = {
    query: query('handlers', 'span_name="showCart"'),
    leftQuery: query('handlers', 'span_name!="showCart"'),
  };
  await page.goto(address('diff', T0, HOUR / 2, { ...sides, against: 'same' }));
  await expect(page.locator('.changes tbody tr', { hasText: /^showCart/ })).toContainText('the same work as showItem');
  await expect(page.getByText('moved')).toHaveCount(0);
});
