import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, watch } from './fixtures';
import { type Server, start } from './server';

/** Starts a process of a cluster; it joins those that run. */
function member(name: string, role: string, ...others: Server[]): Promise<Server> {
  const addresses = others.map((one) => /gossip started.*? address="?([\d.]+:\d+)/.exec(one.log())?.[1]);
  return start([
    `-target=${role}`,
    `-memberlist.nodename=${name}`,
    `-storage.filesystem.dir=${test.info().outputPath('bucket')}`,
    '-memberlist.bind-addr=127.0.0.1',
    '-memberlist.bind-port=0',
    ...addresses.map((address) => `-memberlist.join=${address}`),
  ]);
}

test('members of a cluster are shown, and one that is gone is forgotten after a second click', async ({ browser }) => {
  const one = await member('one', 'compactor');
  const two = await member('two', 'ingester', one);
  const context = await browser.newContext({ baseURL: one.url });
  const problems = watch(context, one.url);
  const page = await context.newPage();
  await page.goto('status');
  const rows = page.getByRole('region', { name: 'Members' }).locator('tbody tr');
  await expect(rows).toHaveCount(2);
  await expect(rows.filter({ hasText: 'two' })).toContainText(/active.*ingester 100 %/);
  await expect(page.getByText('Only processes with the role distributor know this')).toBeVisible();
  await expect(page.getByText('Profiles stored since the start')).toHaveCount(0);
  await page.route('**/memberlist*', async (route) => {
    const response = await route.fetch();
    await route.fulfill({
      response,
      body: (await response.text()).replaceAll('"lacks_bucket":false', '"lacks_bucket":true'),
    });
  });
  await page.reload();
  await expect(rows.filter({ hasText: 'two' })).toContainText('no bucket');
  await page.unrouteAll({ behavior: 'wait' });
  await two.stop();
  await page.getByRole('button', { name: 'Forget two' }).click();
  await expect(rows).toHaveCount(2);
  await page.getByRole('button', { name: 'Forget', exact: true }).click();
  await expect(rows).toHaveCount(1);
  await expect(rows).toContainText('one');
  expect(problems).toEqual([]);
  await context.close();
  await one.stop();
});

test('a loss is listed until it is accepted', async ({ browser }) => {
  const bucket = test.info().outputPath('bucket');
  cpSync(new URL('../../../tests/golden/summaries/1-only', import.meta.url), bucket, { recursive: true });
  rmSync(join(bucket, 'anonymous/summaries/hour'), { recursive: true });
  const server = await start([
    `-storage.filesystem.dir=${bucket}`,
    '-compactor.blocks-retention-period=1d',
    '-compactor.summary-retention-period=36500d',
    '-compactor.cleanup-interval=200ms',
  ]);
  await expect.poll(async () => (await fetch(`${server.url}/api/v1/losses`)).text()).toContain('hole');
  const context = await browser.newContext({ baseURL: server.url });
  const page = await context.newPage();
  await page.goto('status?utc=1');
  const losses = page.getByRole('region', { name: 'Losses' });
  await expect(losses.locator('tbody tr')).toHaveText([/A damaged or missing summary.*2025-11-21 00:00/]);
  await losses.getByRole('button', { name: 'Accept all losses' }).click();
  await losses.getByRole('button', { name: 'Accept', exact: true }).click();
  await expect(losses).toHaveCount(0);
  await context.close();
  await server.stop();
});
