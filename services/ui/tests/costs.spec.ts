/** The page Costs, from all services to one function. */

import { expectReadable } from './appearance';
import { expect, WIDE_LIMITS } from './fixtures';
import { address, DAY, every, HOUR, MINUTE, send, T0, test, times } from './scenes';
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
  await expect(rows.first()).toHaveText(
    'encoding/json.Marshalencoding/jsonstandard library3 cores80 %3 cores80 %+2 cores',
  );
  await click('encoding/json.Marshal');
  await expect(rows).toHaveText([/^shop2 cores.*\+1 core$/, /^mail1 core.*\+1 core$/]);
  await click('shop');
  await expect(page.getByRole('region', { name: 'Callers and callees' })).toContainText('2 cores with everything');

  await click('Costs');
  await press('Libraries');
  await expect(rows).toHaveText([/^encoding\/jsonstandard library3\.25 cores/, /^mainown code0\.5 cores/]);
  await click('encoding/json');
  await click('mail');
  await expect(rows).toHaveText([/^encoding\/json\.Marshal.*1 core80 %/, /^encoding\/json\.Valid.*0\.25 cores20 %/]);

  await page.goto(address('', at, MINUTE, { costs: 'team' }));
  await expect(rows).toHaveText(['a2.5 cores66.7 %+1 core', 'b1.25 cores33.3 %+1.25 cores']);
  await press('Memory in use');
  await click('b');
  await expect(rows).toHaveText(['mail3 KiB100 %']);
  await click('mail');
  await expect(page.locator('.mean')).toHaveText('3 KiB on average');
});

test('a rounded range is named, is kept in links, and can be made exact', async ({ browser }) => {
  const flags = ['-compactor.summary-retention-period=500d', '-compactor.compaction-interval=1s'];
  const server = await start([...flags, '-ingester.max-head-age=2s'], WIDE_LIMITS);
  // Each service uses one core in the first half of the hour, and three in the second.
  const half = (name: string, from: number, cores: number) =>
    every(10 * MINUTE, from, 30 * MINUTE, name, `work ${cores * 60_000}`);
  await send(
    server,
    times(101, (i) => [...half(`s${i}.cpu`, T0, 1), ...half(`s${i}.cpu`, T0 + 30 * MINUTE, 3)]),
  );
  const range = (path: string, others: Record<string, string>) =>
    server.url + address(path, T0 + 30 * MINUTE, 30 * MINUTE, others);
  // Late flushes outdate a summary, so it must be that of all profiles.
  const costs = async () => (await fetch(range('api/v1/costs', { round: 'true' }))).json();
  const complete = { roundedMs: [T0 * 1000, (T0 + HOUR) * 1000], total: expect.closeTo(202) };
  const metrics = async () => (await fetch(`${server.url}metrics`)).text();
  await expect.poll(metrics, { timeout: 120_000 }).toMatch(/^pyroscope_head_flushed_block_profiles_sum 606\b/m);
  await expect.poll(costs, { timeout: 120_000 }).toMatchObject(complete);

  const page = await browser.newPage();
  const header = page.locator('.fleet header');
  await page.goto(range('', { costs: 'service', function: 'absent' }));
  await expect(page.locator('.fleet .empty')).toContainText('Rounded to');
  await page.goto(range('', { costs: 'function' }));
  await expect(header).toContainText(/202 cores in all services.*Rounded to/);
  const row = page.getByRole('link', { name: 'work', exact: true });
  await expect(row).toHaveAttribute('href', new RegExp(`from=${T0 * 1000}&until=${(T0 + HOUR) * 1000}`));
  await page.getByRole('link', { name: 'Read the exact range' }).click();
  await expect(header).toContainText('303 cores in all services');
  await expect(header).not.toContainText('Rounded');
  await page.getByRole('link', { name: 'Allow rounding' }).click();
  await expect(header).toContainText('202 cores in all services');
  await page.close();
  await server.stop();
});
