/** Links with a fixed time, and the view without controls. */

import { asked, expect } from './fixtures';
import { DAY, HOUR, MINUTE, query, send, steady, T0, test } from './scenes';

test.use({ permissions: ['clipboard-read', 'clipboard-write'] });

test('a copied link to the last minutes shows the same a day later', async ({ page, server }) => {
  await send(server, steady('link.cpu', 1, T0, 5 * MINUTE), steady('link.cpu', 3, T0 + 5 * MINUTE, 5 * MINUTE));
  for (const [path, answer, text] of [
    ['explore', '.mean', '3 cores on average'],
    ['diff', '.verdict h2', '+200 %'],
  ] as const) {
    await page.clock.setFixedTime((T0 + 10 * MINUTE) * 1000);
    await page.goto(`${path}?${new URLSearchParams({ query: query('link'), from: 'now-5m' })}`);
    await page.getByRole('button', { name: 'Copy link' }).click();
    await expect(page.getByRole('button', { name: 'Copied' })).toBeVisible();
    await page.clock.setFixedTime((T0 + DAY) * 1000);
    await page.goto(await page.evaluate(() => navigator.clipboard.readText()));
    await expect(page.locator(answer)).toHaveText(text);
  }
});

test('a kiosk has no controls, and refreshes as its address says', async ({ page, server }) => {
  await send(server, steady('wall.cpu', 2, T0, 5 * MINUTE));
  await page.clock.install({ time: (T0 + HOUR / 2) * 1000 });
  await page.goto(`explore?${new URLSearchParams({ query: query('wall'), kiosk: '1', refresh: '2h' })}`);
  await expect(page.locator('.mean')).toContainText('2 cores on average');
  await expect(page.locator('.top, input, select').filter({ visible: true })).toHaveCount(0);
  const later = asked(page, 'SelectMergeStacktraces', ({ start }) => Number(start) > (T0 + HOUR) * 1000);
  await page.clock.fastForward(2 * HOUR * 1000);
  await later;
});
