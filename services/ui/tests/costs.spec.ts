/** The page Costs, from all services to one function. */

import { expectReadable } from './appearance';
import { expect, WIDE_LIMITS } from './fixtures';
import { address, DAY, every, HOUR, MINUTE, send, T0, test } from './scenes';
import { start } from './server';

test('costs lead from a library and a function to the services that use them', async ({ page, server }) => {
  // A time of its own, because the page adds up all services. 6,000 samples in a minute are one core.
  const at = T0 - 2 * DAY;
  const minute = (name: string, stacks: string, from = at) => every(MINUTE, from, MINUTE, name, stacks);
  const shop = (json: number) => `main.pay;encoding/json.Marshal ${json}\nmain.pay 3000`;
  await send(
    server,
    minute('shop.cpu{team=a}', shop(12000)),
    minute('shop.cpu{team=a}', shop(6000), at - 7 * DAY),
    minute('mail.cpu{team=b}', 'main.send;encoding/json.Marshal 6000\nmain.send;encoding/json.Valid 1500'),
    minute('mail.inuse_space{team=b}', 'main.send;main.queue 3072'),
    minute('idle.wall', 'main.wait 6000'),
  );
  const rows = page.locator('.fleet tbody tr');
  const click = (name: string) => page.getByRole('link', { name, exact: true }).click();
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
  await expectReadable(page, 'costs', async () => {
    await page.goto(address('', at, MINUTE));
    await click('Costs');
    await expect(page.locator('.fleet header')).toContainText('3.75 cores in all services+150 % since last week');
  });
  await expect(page.locator('.fleet header')).toContainText(/Left out.*of idle/);
  await expect(rows.first()).toHaveText('encoding/json.Marshalencoding/jsonstandard library3.00 80 %3.00 80 %+2.00');
  await click('encoding/json.Marshal');
  await expect(rows).toHaveText([/^shop2 .*\+1$/, /^mail1 .*\+1$/]);
  // The heading has the total and the change of the function, to which the rows add up.
  await expect(page.locator('.fleet header')).toContainText(
    '3 cores in json.Marshal80 % of 3.75 cores in all services+200 % since last week',
  );
  await click('shop');
  await expect(page.getByRole('region', { name: 'Callers and callees' })).toContainText('2 cores with everything');

  // The service stays on the way to Costs and back.
  await click('Costs');
  await expect(page.locator('.fleet header')).toContainText('2.5 cores in shop');
  await click('Open the service');
  await expect(page.getByRole('button', { name: 'Service: shop' })).toBeVisible();
  await click('Services');
  await click('Costs');
  await press('Libraries');
  await expect(rows).toHaveText([/^encoding\/jsonstandard library3\.25 /, /^mainown code0\.50 /]);
  await click('encoding/json');
  await click('mail');
  await expect(rows).toHaveText([/^encoding\/json\.Marshal.*1\.00 80 %/, /^encoding\/json\.Valid.*0\.25 20 %/]);

  await page.goto(address('', at, MINUTE, { costs: 'team' }));
  await expect(rows).toHaveText(['a2.50 66.7 %+1.00', 'b1.25 33.3 %+1.25']);
  await press('Live heap');
  await click('b');
  await expect(rows).toHaveText(['mail3 100 %']);
  await click('mail');
  await expect(page.locator('.mean')).toHaveText('3 KiB on average');
});

test('costs and advice offer full days, which end at midnight in UTC in any zone', async ({ browser, server }) => {
  const midnight = T0 - (T0 % DAY) - 20 * DAY;
  await send(server, every(HOUR, midnight - HOUR, 2 * HOUR, 'daily.cpu', 'work 360000'));
  const page = await browser.newPage({ timezoneId: 'Asia/Kolkata' });
  await page.clock.setFixedTime((midnight + 20 * HOUR) * 1000);
  for (const [path, route, days] of [
    ['?costs=function', 'costs', 30],
    ['?from=now-2d', 'advice', 7],
  ] as const) {
    await page.goto(server.url + path);
    const times = `from=${(midnight - days * DAY) * 1000}&until=${midnight * 1000}`;
    const answer = page.waitForResponse(new RegExp(`api/v1/${route}\\?.*${times}`));
    await page.getByRole('button', { name: /^Time range/ }).click();
    await page.getByRole('button', { name: `${days} full days` }).click();
    expect((await answer).status()).toBe(200);
    await expect(page.getByRole('button', { name: `Time range: Last ${days} full days` })).toBeVisible();
  }
  await page.close();
});

test('a division among functions that is estimated says so', async ({ browser }) => {
  const flags = ['-compactor.summary-retention-period=500d', '-compactor.compaction-interval=1s'];
  const server = await start([...flags, '-ingester.max-head-age=1s', '-retention-period=1h'], WIDE_LIMITS);
  const at = T0 - DAY;
  await send(server, every(HOUR, at, HOUR, 'shop.cpu', 'work 360000'));
  const range = (path: string) => server.url + address(path, at + 30 * MINUTE, 30 * MINUTE, {});
  // Only the summary of the hour remains, and the range has half of it.
  const costs = async () => (await fetch(range('api/v1/costs'))).json();
  await expect.poll(costs, { timeout: 60_000 }).toMatchObject({ estimatedShare: expect.closeTo(1) });

  const page = await browser.newPage();
  await page.goto(`${range('')}&costs=function`);
  await expect(page.locator('.fleet header')).toContainText('For 100 % of the cost, the functions are estimated');
  await page.close();
  await server.stop();
});
