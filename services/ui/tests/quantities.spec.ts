/** Rates, levels and shares on the page of a service. */

import { expect } from './fixtures';
import {
  address,
  cells,
  DAY,
  every,
  HEAP,
  HOUR,
  MINUTE,
  pointAt,
  query,
  send,
  steady,
  T0,
  test,
  times,
} from './scenes';

const MIB = 2 ** 20;

for (const seconds of [10, 60]) {
  test(`one core in profiles of ${seconds} s reads one core at every zoom`, async ({ page, server }) => {
    const service = `steady-${seconds}`;
    await send(server, every(seconds, T0, HOUR, `${service}.cpu`, `main;work ${seconds * 100}`));
    for (const length of [3 * HOUR, HOUR, 15 * MINUTE, MINUTE]) {
      await page.goto(address('explore', T0, length, { query: query(service) }));
      await expect(page.locator('.mean')).toHaveText(
        length > HOUR ? '1 core on average · data for 33.3 % of the range' : '1 core on average',
      );
      for (const place of [0.01, 0.11, 0.12, 0.3]) await expect(await pointAt(page, place)).toHaveText(/UTC\s1 core$/);
      await expect(await pointAt(page, 0.99)).toHaveText(length > HOUR ? /no profiles$/ : /UTC\s1 core$/);
    }
    // The profile that begins at the end of the minute belongs to the next one.
    await expect(page.locator('[data-total]')).toHaveText('1 min in total');
  });
}

test('ten pods with 100 MiB each hold 1000 MiB on every page', async ({ page, server }) => {
  const stacks = `main;cache ${75 * MIB}\nmain;buffers ${25 * MIB}`;
  // The pod in zone b sends twice as often, which does not make it larger.
  const pod = (i: number) =>
    every(i === 0 ? 15 : 30, T0, 5 * MINUTE, `heap.inuse_space{pod=p${i},zone=${i === 0 ? 'b' : 'a'}}`, stacks);
  await send(server, times(10, pod));
  const at = (path: string, others: Record<string, string>) => page.goto(address(path, T0, 5 * MINUTE, others));
  const heap = { query: query('heap', '', HEAP) };

  await at('explore', { ...heap, view: 'both' });
  await expect(page.locator('.mean')).toHaveText('1000 MiB on average · 10 instances, 100 MiB each');
  await expect(await pointAt(page, 0.5)).toHaveText(/UTC\s1000 MiB$/);
  await expect(page.locator('.functions tbody tr', { hasText: 'cache' })).toContainText('750 75 %');
  await page.getByLabel('Group by').selectOption('zone');
  await expect(page.locator('.legend li')).toHaveText(['a 900 MiB latest · 90 %', 'b 100 MiB latest · 10 %']);

  await at('explore', { ...heap, fn: 'cache' });
  await expect(page.getByRole('region', { name: 'Callers and callees' })).toContainText('750 MiB');
  await at('compare', { ...heap, against: 'same' });
  await expect(page.locator('.half-card h2')).toHaveText(['100 MiB', '100 MiB']);
  await at('', { show: HEAP, find: 'heap' });
  await expect(page.locator('.service-rate')).toHaveText('1000');
});

test('the mean over one minute leaves out the minute before', async ({ page, server }) => {
  const pod = (i: number) => every(15, T0, 3 * MINUTE, `nine.cpu{pod=p${i},zone=a}`, 'main;work 1500');
  await send(server, times(9, pod));
  await page.goto(address('label-explorer', T0 + MINUTE, MINUTE, { query: query('nine'), group: 'zone' }));
  expect(await cells(page.locator('.functions tbody tr'))).toMatchObject({
    Total: '9 min',
    'While it ran': '9 cores',
    'Over the period': '9 cores',
    Highest: '9 cores',
    'Standard deviation': '0 cores',
    'Per instance': '1 cores',
    Coverage: '100 %',
  });
  await page.goto(address('', T0 + MINUTE, MINUTE, { find: 'nine' }));
  await expect(page.locator('.service-rate')).toHaveText('9');
});

test('the slower version is listed first, with its rate and its time', async ({ page, server }) => {
  await send(
    server,
    steady('rolled.cpu{version=1.0}', 1, T0, 50 * MINUTE),
    steady('rolled.cpu{version=1.1}', 2, T0 + 50 * MINUTE, 10 * MINUTE),
    steady('rolled-late.cpu', 3, T0 + 40 * MINUTE, 20 * MINUTE),
  );
  const rows = page.locator('.functions tbody tr');
  await page.goto(address('label-explorer', T0, HOUR, { query: query('rolled') }));
  await expect(page.locator('.legend li')).toHaveText([
    '1.1 2 cores · ran 10 of 60 min',
    '1.0 1 core · ran 50 of 60 min',
  ]);
  await page.getByRole('link', { name: 'version' }).click();
  expect(await cells(rows.first())).toMatchObject({
    version: '1.1ran 10 of 60 min',
    'While it ran': '2.00 cores',
    'Over the period': '0.333 cores',
  });
  // These pages add up, so they lead with the mean over the period.
  await page.goto(address('', T0, HOUR, { costs: 'version', filter: '{service_name="rolled"}' }));
  await expect(rows).toHaveText([/^1\.0833 /, /^1\.1333 .* 2 cores while it ran, 10 of 60 min/]);
  await page.goto(address('', T0, HOUR, { find: 'rolled-late' }));
  expect(await cells(rows)).toMatchObject({ 'CPU time': '1 cores 3 cores while it ran, 20 of 60 min' });
});

test('a gauge leads with its latest value', async ({ page, server }) => {
  const minute = (i: number) =>
    every(MINUTE, T0 + i * MINUTE, MINUTE, 'rising.inuse_space{pod=a}', `main;cache ${(i < 7 ? 10 : 90) * MIB}`);
  await send(server, times(10, minute), steady('rising.cpu{pod=a}', 1, T0, 10 * MINUTE));
  await page.goto(address('label-explorer', T0, 10 * MINUTE, { query: query('rising'), group: 'pod' }));
  const chart = page.locator('.tile').first();
  await expect(chart).toHaveText('Live heap 90 MiB latest');
  await chart.locator('.tile-title').click();
  await expect(page.locator('.latest')).toHaveText('90 MiB latest');
  expect(await cells(page.locator('.functions tbody tr'))).toMatchObject({
    Latest: expect.stringMatching(/^90(\.0)? MiB$/),
  });
  await page.goto(address('', T0, 10 * MINUTE, { filter: '{service_name="rising"}' }));
  expect(await cells(page.locator('.service'))).toMatchObject({ 'Live heap, latest': '90 MiB' });
  // The steps of a week are longer than all the data.
  await page.goto(address('explore', T0 + HOUR - 7 * DAY, 7 * DAY, { query: query('rising', '', HEAP) }));
  await expect(page.locator('.latest')).toHaveText('90 MiB latest');
});

test('each of 2,000 equal pods has 0.05 %, and the rest has a line', async ({ page, server }) => {
  await send(
    server,
    times(2000, (i) => steady(`fleet.cpu{pod=p${i}}`, 1, T0, MINUTE)),
  );
  const byPod = { query: query('fleet'), group: 'pod' };
  await page.goto(address('explore', T0, MINUTE, byPod));
  await expect(page.locator('.legend button')).toHaveText(times(10, () => /^p\d+ 1 core · 0\.05 %$/));
  await expect(page.locator('.legend .rest')).toHaveText('1,990 other values 1990 cores · 99.5 % (above the scale)');
  await page.goto(address('label-explorer', T0, MINUTE, byPod));
  await expect(page.getByText('the 10 largest of 2,000 values')).toBeVisible();
  expect(await cells(page.locator('.functions tbody tr').first())).toMatchObject({ 'Share of the period': '0.05 %' });
  await expect(page.locator('.label-table .rest')).toContainText('1,700 other values: 85 %, 1.7 k cores');
});

for (const seconds of [15, 60]) {
  test(`every part of the bar of a profile of ${seconds} s reads and opens that profile`, async ({ page, server }) => {
    const service = `spike-${seconds}`;
    const profiles = every(seconds, T0, 5 * MINUTE, `${service}.cpu`, `main;work ${seconds * 100}`).map((one) =>
      one.from === T0 + 2 * MINUTE ? { ...one, stacks: `main;spike ${seconds * 1000}` } : one,
    );
    await send(server, profiles);
    await page.goto(address('explore', T0, 5 * MINUTE, { query: query(service) }));
    for (const [second, cores] of [
      [119, '1 core'],
      [121, '10 cores'],
      [119 + seconds, '10 cores'],
      [121 + seconds, '1 core'],
    ] as const) {
      await expect(await pointAt(page, second / 300)).toHaveText(new RegExp(`UTC\\s${cores}$`));
      await page.mouse.down();
      await page.mouse.up();
      await expect(page).toHaveURL(/profile=/);
      await expect(page.locator('[data-total]')).toHaveAttribute(
        'data-total',
        String(Number.parseInt(cores, 10) * seconds * 1e9),
      );
      await expect(page.locator('.mean')).toHaveText(`${cores} on average`);
      await page.getByRole('button', { name: 'Show all profiles' }).click();
    }
  });
}

test('the numbers of one profile type are never shown under another', async ({ page, server }) => {
  const heap = every(MINUTE, T0, 10 * MINUTE, 'both.inuse_space{pod=a}', `main;cache ${100 * MIB}`);
  await send(server, heap, steady('both.cpu{pod=a}', 1, T0, 10 * MINUTE));
  for (const path of ['explore', 'diff', 'compare', 'label-explorer']) {
    await page.goto(
      address(path, T0 + 5 * MINUTE, 5 * MINUTE, { query: query('both', '', HEAP), view: 'both', group: 'pod' }),
    );
    await expect(page.locator('main')).toContainText('100 MiB');
    await expect(page.locator('[aria-busy="true"]')).toHaveCount(0);
    // No query is answered from here on.
    await page.route(/querier\.v1|api\/v1\/(compare|advice)/, () => {});
    await page.getByRole('button', { name: /^Profile type/ }).click();
    await page.getByRole('option', { name: /^CPU time/ }).click();
    await expect(page).toHaveURL(/process_cpu/);
    // Each chart of the overview names its own type.
    await expect(page.locator('.measures > .card, main > :not(.measures)', { hasText: /MiB|core/ })).toHaveCount(0);
    await expect(page.locator('main canvas')).toHaveCount(0);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  }
});

test('small charts show all labels and profile types at once, and lead to each', async ({ page, server }) => {
  await send(
    server,
    steady('small.cpu{zone=a,version=1}', 3, T0, 5 * MINUTE),
    steady('small.cpu{zone=b,version=1}', 1, T0, 5 * MINUTE),
    every(MINUTE, T0, 5 * MINUTE, 'small.inuse_space{zone=a,version=1}', `main;cache ${100 * MIB}`),
  );
  await page.goto(address('label-explorer', T0, 5 * MINUTE, { query: query('small') }));
  const chart = (name: string) => page.getByRole('region', { name, exact: true });
  await expect(chart('zone').locator('.legend li')).toHaveText(['a 3 cores · 75 %', 'b 1 core · 25 %']);
  await expect(page.locator('.constant-labels')).toContainText('version=1');
  await expect(chart('version')).toHaveCount(0);
  await expect(await pointAt(page, 0.5)).toHaveText(/UTC\s4 cores$/);
  const memory = page.locator('.tile', { hasText: 'Live heap' });
  await expect(memory).toContainText('100 MiB');
  await chart('zone').getByRole('link').click();
  await expect(page.locator('.functions tbody tr')).toHaveCount(2);
  await page.goBack();
  await memory.click();
  await expect(page.getByRole('heading', { name: 'Live heap by each label' })).toBeVisible();
  await page.getByRole('link', { name: 'Flame graph' }).click();
  await expect(page.locator('.mean')).toHaveText('100 MiB on average');
});

test('the links of a label value keep the stack filters', async ({ page, server }) => {
  await send(server, steady('kept.cpu{zone=a}', 2, T0, MINUTE), steady('kept.cpu{zone=b}', 1, T0, MINUTE));
  await page.goto(address('label-explorer', T0, MINUTE, { query: query('kept'), group: 'zone', keep: 'gc' }));
  await page.getByRole('link', { name: 'Flame graph of a' }).click();
  await expect(page.locator('.mean')).toHaveText('0.5 cores on average');
  await page.goBack();
  await page.getByRole('link', { name: 'Compare a with the others' }).click();
  await expect(page.locator('.verdict')).toContainText('250 mcores → 500 mcores per instance');
});
