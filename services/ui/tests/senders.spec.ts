/** Idle workers, scrapes, short runs and several runtimes read alike on every page. */

import type { Page } from '@playwright/test';
import { asked, expect, loaded, sharedServer, WIDE_LIMITS } from './fixtures';
import { address, test as base, cells, DAY, every, HOUR, MINUTE, send, sendPprof, steady, T0, times } from './scenes';
import type { Server } from './server';

/** The pages list all services of their time, so each test has an hour of its own. */
const hour = (i: number) => T0 - DAY + 2 * i * HOUR;
const TEN = 10 * MINUTE;

/** The tenant's first data is before all hours. */
const test = base.extend<object, { server: Server }>({
  server: sharedServer(`${WIDE_LIMITS}  price_core_month: 50\n  price_currency: USD\n`, (url) =>
    send({ url }, steady('first.cpu', 1, hour(-1), 2 * MINUTE)),
  ),
});

const cpu = (service: string, others = {}) => ({ __name__: 'process_cpu', service_name: service, ...others });
const PYTHON = { 'otel.scope.name': 'com.grafana.pyroscope/python' };
const of = (service: string, type = '') => ({ query: `${type}{service_name="${service}"}` });
const headline = (page: Page) => page.getByRole('region', { name: 'Flame graph' }).locator('.card-head');
const tableRows = (page: Page) => page.locator('.functions tbody tr');

test('a Python worker with 2.4 s of work a minute uses 0.04 cores', async ({ page, server }) => {
  const at = hour(0);
  const job = (i: number) => ({ labels: cpu('worker', PYTHON), from: at + i * MINUTE, seconds: 10, used: 2.4 });
  // It also ran before and after the range.
  await sendPprof(
    server,
    times(12, (i) => job(i - 1)),
  );
  await page.goto(address('', at, TEN));
  await expect(page.locator('.totals')).toHaveText('1 service · 40 mcores CPU time');
  await expect(page.locator('.service-rate')).toHaveText('40');
  await page.getByRole('link', { name: 'worker', exact: true }).click();
  await expect(page.locator('.mean')).toHaveText('40 mcores on average');
  await expect(page.locator('[data-total]')).toHaveText('24 s in total');
  await expect(page.locator('.estimate')).toHaveCount(0);
  await page.goto(address('', at, TEN, { costs: 'service' }));
  await expect(page.locator('.totals')).toHaveText('40 mcores in all services · 2.00 USD/mo');
  await expect(tableRows(page)).toHaveText(['worker40 100 %2.00 USD/mo']);
});

test('scrapes of 14 s in each minute are marked as estimates', async ({ page, server }) => {
  const at = hour(1);
  const labels = cpu('scraped', { job: 'pprof', instance: 'shop:6060' });
  // Half a core: 10 × 7 s are measured, and stand for 5 minutes.
  await sendPprof(
    server,
    times(12, (i) => ({ labels, from: at + (i - 1) * MINUTE, seconds: 14, used: 7 })),
  );
  await send(server, steady('pushed.cpu', 1, at, TEN));
  await page.goto(address('', at, TEN));
  await expect(page.locator('.totals')).toHaveText('2 services · ~1.5 cores CPU time');
  await expect(page.locator('.service-rate')).toHaveText(['1.0', '~0.5']);
  await expect(page.getByText('~0.5', { exact: true })).toHaveAttribute('title', /only a part of the time/);

  await page.goto(address('explore', at, TEN, { ...of('scraped'), view: 'both' }));
  await expect(headline(page)).toContainText('0.5 cores on average5 min in totalestimated from 1.17 min measured');
  await expect(page.locator('.estimate')).toHaveAttribute('title', /only a part of the time/);
  await expect(tableRows(page)).toContainText(['~500 ']);
  await page.goto(address('label-explorer', at, TEN, { ...of('scraped'), group: 'job' }));
  expect(await cells(tableRows(page))).toMatchObject({ Total: '~5 min', 'While it ran': '~500 mcores' });
  await page.goto(address('diff', at + TEN / 2, TEN / 2, of('scraped')));
  await expect(page.locator('.verdict')).toContainText('~500 mcores → ~500 mcores per instanceestimated');

  await page.goto(address('', at, TEN, { costs: 'service' }));
  // 1 + 70 s / 600 s.
  await expect(page.locator('.estimate')).toHaveText('estimated from 1.12 cores measured');
  await expect(tableRows(page)).toHaveText([/^pushed1.0 66.7 %50 USD/, 'scraped~0.5 33.3 %~25 USD/mo']);
});

const script = (at: number) => every(10, at + TEN, 10, 'script.cpu{user=a}', 'main;work 300');

test('a short run reads as an amount', async ({ page, server }) => {
  const at = hour(2);
  await send(server, script(at), every(10, at + TEN, 10, 'script.alloc_space', `main;work ${15 * 2 ** 20}`));
  await page.goto(address('', at, HOUR));
  await expect(page.locator('.totals')).toHaveText('1 service · 3 s CPU time');
  await expect(page.locator('.service-rate')).toHaveText('3 s');
  await expect(page.locator('.services')).not.toContainText('silent');
  await page.goto(address('', at, HOUR, { show: 'alloc_space' }));
  await expect(page.locator('.service-rate')).toHaveText('15 MiB');
  await page.goto(address('label-explorer', at, HOUR, { ...of('script'), group: 'user' }));
  expect(await cells(tableRows(page))).toMatchObject({ Total: '3 s', 'While it ran': 'short run' });

  await page.goto(address('explore', at, HOUR, { ...of('script'), view: 'both' }));
  await expect(headline(page)).toContainText('3 s CPU time in a run of 10 s0.3 cores while it ran');
  await expect(tableRows(page).first()).toContainText('work3 ');
  await page.getByRole('button', { name: 'Display' }).click();
  await page.getByRole('button', { name: 'Rates' }).click();
  await expect(tableRows(page).first()).toContainText('work300 ');
  await page.goto(address('explore', at, HOUR, { ...of('script'), fn: 'work' }));
  await expect(page.getByRole('region', { name: 'Callers and callees' })).toContainText('3 s with everything');
});

test('a long recording reads as a run if its address says so', async ({ page, server }) => {
  const at = hour(8);
  await send(server, every(10, at + TEN, 3 * MINUTE, 'suite.cpu', 'main;work 300'));
  await page.goto(address('explore', at, 2 * TEN, of('suite')));
  await expect(headline(page)).toContainText('on average');
  await expect(page.getByRole('link', { name: 'Endpoints' })).toBeVisible();
  await page.goto(address('explore', at, 2 * TEN, { ...of('suite'), run: '1' }));
  await expect(headline(page)).toContainText('54 s CPU time in a run of 3 min0.3 cores while it ran');
  await expect(page.getByRole('link', { name: 'Endpoints' })).toHaveCount(0);

  await send(server, every(10, at + TEN, 10, 'dump.inuse_space', `main;work ${15 * 2 ** 20}`));
  await page.goto(address('explore', at, HOUR, of('dump', 'inuse_space')));
  await expect(page.locator('.mean')).toHaveText('15 MiB in one snapshot');
});

test('over several days, the lines of a version are read when it is chosen', async ({ page, server }) => {
  const at = hour(9);
  const release = (version: string, from: number, stacks: string) =>
    every(MINUTE, from, TEN, `app.cpu{version=${version}}`, stacks);
  await send(server, release('1', at, 'main (a.py:1);work (a.py:5) 300'));
  await send(server, release('2', at + TEN, 'main (a.py:1);work (a.py:7) 100'));
  await page.goto(address('explore', at - 2 * DAY, 2 * DAY + HOUR, { ...of('app'), fn: 'work', sums: '1' }));
  const lines = page.getByRole('region', { name: 'Lines' });
  await expect(lines.getByRole('option')).toHaveText([/^1: 75/, /^2: 25/]);
  await expect(lines.locator('tbody tr')).toHaveText([/^530 /]);
  await lines.getByLabel('Build').selectOption({ index: 1 });
  await expect(lines.locator('tbody tr')).toHaveText([/^710 /]);
  await expect(lines.getByRole('option')).toHaveText([/^1: 75/, /^2: 25/]);
});

test('a short run has no price per month', async ({ page, server }) => {
  const at = hour(3);
  await send(server, script(at), steady('shop.cpu', 2, at, HOUR));
  await page.goto(address('', at, HOUR, { costs: 'service' }));
  await expect(tableRows(page)).toHaveText([/^shop2 .*100 USD\/mo$/, 'script3 s 0.04 %']);
  await page.goto(address('', at, HOUR, { costs: 'function', filter: '{service_name="script"}' }));
  await expect(page.locator('.totals')).toHaveText('3 s in script, in one short run');
});

test('costs say that they are means over the little time that has data', async ({ page }) => {
  await page.goto(address('', hour(-1) - HOUR, HOUR + 5 * MINUTE, { costs: 'service' }));
  await expect(page.locator('.fleet header')).toContainText('Costs and the price per month are means over only 5 min');
});

test('the CPU time of Node.js and Go is one column and one graph', async ({ page, server }) => {
  const at = hour(4);
  const labels = { __name__: 'wall', service_name: 'node', pyroscope_spy: 'nodespy' };
  // The time of these profiles is their end.
  const node = (i: number) => ({
    labels,
    from: at + (i + 1) * MINUTE,
    seconds: 60,
    types: { sample: 'cpu', period: 'wall' },
  });
  await sendPprof(
    server,
    times(10, (i) => ({ ...node(i), used: 30, function: { name: 'render', file: 'app.js' } })),
  );
  await send(
    server,
    steady('go.cpu', 1, at, TEN),
    every(MINUTE, at, TEN, 'go.inuse_space', 'main;cache 2048'),
    every(MINUTE, at, TEN, 'cache.inuse_space', 'main;cache 1024'),
    every(MINUTE, at, TEN, 'waiter.wall', 'main;wait 6000'),
  );
  await page.goto(address('', at, TEN));
  await expect(page.locator('.totals')).toHaveText(
    '4 services · 1.5 cores CPU time · 1 thread Wall-clock time · 3 KiB Live heap',
  );
  await page.locator('.marks summary', { hasText: 'Threads without stacks' }).click();
  await expect(page.locator('.marks p', { hasText: 'one frame' })).toBeVisible();
  await expect(page.locator('.services th', { hasText: /CPU|Live heap/ })).toHaveText([
    'CPU time (cores)',
    'Live heap, latest (KiB)',
  ]);
  expect(await cells(page.locator('.service', { hasText: 'node' }))).toMatchObject({ 'CPU time': '0.5 cores' });
  await page.getByRole('link', { name: 'node', exact: true }).click();
  await expect(page.locator('.mean')).toHaveText('0.5 cores on average');

  for (const query of ['', 'cpu{}', '{type="cpu"}']) {
    const question = asked(page, 'SelectMergeStacktraces', (body) => body.labelSelector === '{}');
    await page.goto(address('explore', at, TEN, { query, view: 'both' }));
    expect((await question).profileTypeID).toBe('cpu');
    await expect(page.locator('.mean')).toContainText('1.5 cores on average');
    await expect(tableRows(page).filter({ hasText: 'render' })).toContainText('0.50 ');
    await expect(page.locator('.incomplete')).toHaveText(
      'Left out, because it cannot be added: Wall-clock time of waiter',
    );
    await loaded(page);
  }
  await page.goto(address('diff', at + TEN / 2, TEN / 2));
  await expect(page.locator('.verdict')).toContainText('750 mcores → 750 mcores per instance');
  await expect(page.locator('.incomplete')).toContainText('Left out');
  await page.goto(address('compare', at + TEN / 2, TEN / 2));
  await expect(page.locator('.half-card h2')).toHaveText(['0.75 cores', '0.75 cores']);
});

test('a comparison follows a change of the profiler between its sides', async ({ page, server }) => {
  const at = hour(5);
  const labels = { __name__: 'wall', service_name: 'moved' };
  const before = (i: number) => ({
    labels,
    from: at + i * MINUTE,
    seconds: 60,
    types: { sample: 'cpu', period: 'wall' },
  });
  await sendPprof(
    server,
    times(10, (i) => ({ ...before(i), used: 30 })),
  );
  await send(server, steady('moved.cpu', 1, at + HOUR, TEN));
  await page.goto(address('diff', at + HOUR, TEN, { ...of('moved'), against: '1h' }));
  await expect(page.locator('.verdict')).toContainText('0.5 cores → 1.0 cores per instance');
});

test('the menu of a JVM offers the sum of its allocations', async ({ page, server }) => {
  const at = hour(6);
  await send(
    server,
    every(MINUTE, at, TEN, 'jvm.alloc_in_new_tlab_bytes', `main;small ${60 * 1024}`),
    every(MINUTE, at, TEN, 'jvm.alloc_outside_tlab_bytes', `main;large ${180 * 1024}`),
  );
  await page.goto(address('explore', at, TEN, of('jvm')));
  await expect(page.locator('.mean')).toHaveText('1 KiB/s on average');
  await page.getByRole('button', { name: /^Profile type/ }).click();
  await page.getByRole('option', { name: /^Allocated bytes \(sum\)/ }).click();
  await expect(page).toHaveURL(/query=alloc_space/);
  await expect(page.locator('.mean')).toHaveText('4 KiB/s on average');
});

test('costs keep Python functions of one name apart by their file', async ({ page, server }) => {
  const at = hour(7);
  const run = (service: string, file: string, used: number) =>
    times(10, (i) => ({
      labels: cpu(service, PYTHON),
      from: at + i * MINUTE,
      seconds: 60,
      used,
      function: { name: 'run', file },
    }));
  await sendPprof(server, [...run('jobs', 'app/jobs.py', 30), ...run('web', 'app/web.py', 15)]);
  await page.goto(address('', at, TEN, { costs: 'function' }));
  await expect(tableRows(page)).toHaveText([/^runjobs\.py.*500 /, /^runweb\.py.*250 /]);
  await tableRows(page).first().getByRole('link').click();
  await expect(tableRows(page)).toHaveText([/^jobs500 /]);
  await page.getByRole('button', { name: 'Remove the filter jobs.py' }).click();
  await expect(tableRows(page)).toHaveText([/^jobs/, /^web/]);
});
