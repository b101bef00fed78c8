/** The page Difference: unequal sides, causes and harmless changes. */

import type { Page } from '@playwright/test';
import { expect } from './fixtures';
import {
  address,
  baselineMenu,
  cells,
  every,
  HEAP,
  HOUR,
  MINUTE,
  query,
  send,
  steady,
  T0,
  test,
  times,
} from './scenes';
import type { Server } from './server';

const rows = (page: Page) => page.locator('.changes tbody tr');

function versions(service: string, length: number): string {
  const sides = {
    leftQuery: query(service, 'version="1"'),
    query: query(service, 'version="2"'),
    against: 'same',
    sides: '1',
  };
  return address('diff', T0, length, sides);
}

/** Pushes a deploy between two periods of `count` profiles of 10 s, and returns the address that compares them. */
async function deploy(server: Server, service: string, before: string, after: string, count = 30): Promise<string> {
  const length = count * 10;
  await send(
    server,
    every(10, T0, length, `${service}.cpu{version=1}`, before),
    every(10, T0 + length, length, `${service}.cpu{version=2}`, after),
  );
  return address('diff', T0 + length, length, { query: query(service) });
}

const CAUSE = [100, 200].map((n) => `main;cause;malloc ${n}\nmain;cause;copy ${n}\nmain;rest 800`) as [string, string];

test('a version that ran three times as long did not change', async ({ page, server }) => {
  await send(
    server,
    steady('longer.cpu{version=1}', 1, T0, 15 * MINUTE),
    steady('longer.cpu{version=2}', 1, T0 + 15 * MINUTE, 45 * MINUTE),
  );
  await page.goto(versions('longer', HOUR));
  await expect(page.locator('.verdict h2')).toHaveText('0 %');
  await expect(page.locator('.side-amount')).toHaveText([
    '1 core · data for 25 % of the range',
    '1 core · data for 75 % of the range',
  ]);
  await expect(page.locator('main .grew')).toHaveCount(0);
});

test('twice the pods at the same cost each are twice the total', async ({ page, server }) => {
  const pods = (count: number, from: number) =>
    times(count, (i) => steady(`scaled.cpu{pod=p${i}}`, 1, from, 5 * MINUTE));
  await send(server, pods(2, T0), pods(4, T0 + 5 * MINUTE));
  await page.goto(address('diff', T0 + 5 * MINUTE, 5 * MINUTE, { query: query('scaled') }));
  await expect(page.locator('.verdict')).toContainText(
    '+100 %2 cores → 4 cores in total, 2 → 4 instances1 core → 1 core per instance',
  );
});

test('runs that end are compared as amounts', async ({ page, server }) => {
  await send(
    server,
    every(10, T0 + 20 * MINUTE, 10, 'run.cpu{version=1}', 'main;parse 500\nmain;price 500'),
    every(25, T0 + 40 * MINUTE, 25, 'run.cpu{version=2}', 'main;parse 500\nmain;price 2000'),
  );
  await page.goto(versions('run', HOUR));
  await expect(page.locator('.verdict')).toContainText('+150 %10 s → 25 s per run');
  expect(await cells(rows(page).first())).toMatchObject({ Before: '5 s', After: '20 s' });
});

test('a slower canary beside nine pods reads +20 %', async ({ page, server }) => {
  const others = times(9, (i) => steady(`canary.cpu{version=1,pod=p${i}}`, 1, T0, 10 * MINUTE));
  await send(server, others, steady('canary.cpu{version=2,pod=new}', 1.2, T0, 10 * MINUTE));
  await page.goto(versions('canary', 10 * MINUTE));
  await expect(page.locator('.verdict h2.grew')).toHaveText('+20 %');
  await expect(page.locator('.side-amount')).toHaveText(['9 cores · 9 instances, 1 core each', '1.2 cores']);
  expect(await cells(rows(page).filter({ hasText: /^work/ }))).toMatchObject({
    Before: '0.75 cores',
    After: '0.90 cores',
  });
  await page.getByLabel('Search functions').fill('work');
  await page.getByRole('button', { name: 'Next match' }).click();
  await expect(page.locator('.selected-frame')).toContainText(/before 750 mcores · after 900 mcores/);
});

test('the cause is the first row, although its own code did not change', async ({ page, server }) => {
  await page.goto(await deploy(server, 'cause', ...CAUSE));
  expect(await cells(rows(page).first())).toMatchObject({
    Function: expect.stringMatching(/^cause2× as much · called by main/),
    Before: '0.2 cores',
    After: '0.4 cores',
    Difference: '+0.2 cores',
  });
  await expect(page.locator('.changes .grew')).toHaveCount(1);
  await expect(page.locator('.verdict .mean')).toHaveText('cause +0.2 cores');
  await page.getByLabel('Which functions').selectOption('Grew');
  await expect(rows(page).first()).toContainText(/^cause/);
  await expect(rows(page).filter({ hasText: /^rest/ })).toHaveCount(0);

  await page.getByRole('link', { name: 'cause over time' }).click();
  await expect(page.locator('.legend li')).toHaveText([
    '2 400 mcores · ran 5 of 10 min',
    '1 200 mcores · ran 5 of 10 min',
  ]);
});

test('the causes and the load add up to the verdict', async ({ page, server }) => {
  const rest = (n: number) => times(10, (i) => `main;serve;f${i} ${n}`).join('\n');
  // Load grows by half, and two new functions need 0.8 and 0.3 cores.
  const after = `${rest(150)}\nmain;serve;audit 800\nmain;serve;trace 300`;
  await page.goto(await deploy(server, 'sum', rest(100), after));
  await expect(page.locator('.verdict h2')).toHaveText('+160 %');
  await expect(page.locator('.verdict .mean')).toHaveText(
    'audit +0.8 cores; trace +0.3 cores; more load, or a slower machine +0.5 cores',
  );
  await expect(rows(page).first()).toContainText('new · called by serve');
  await expect(page.locator('.changes .grew')).toHaveText(['+0.80', '+0.30']);
  await expect(page.locator('.changes :is(.rest, .whole)')).toHaveText([
    /^more load.*1\.001\.50\+0\.50$/,
    /^total.*1\.002\.60\+1\.60$/,
  ]);
});

test('a leak is the first row, as an amount and with its growth', async ({ page, server }) => {
  // 200 MiB are constant, and the leak grows by 5 MiB a minute.
  const held = times(20, (i) => `main;load;f${i} ${10 * 2 ** 20}`).join('\n');
  const minute = (i: number) =>
    every(MINUTE, T0 + i * MINUTE, MINUTE, 'leak.inuse_space', `${held}\nmain;serve;leak ${5 * i * 2 ** 20}`);
  await send(server, times(120, minute));
  await page.goto(address('diff', T0 + HOUR, HOUR, { query: query('leak', '', HEAP) }));
  await expect(page.locator('.verdict .mean')).toHaveText('leak +300 MiB');
  expect(await cells(rows(page).first())).toMatchObject({
    Function: expect.stringMatching(/^leak3.03× as much · grows by 300 MiB\/h · called by serve/),
    Difference: '+300 MiB',
  });
});

test('growth that an earlier process has given back may be load', async ({ page, server }) => {
  // The load rises for an hour and falls for an hour. The second version sees only its rise.
  const minute = (i: number) => {
    const version = i < 120 ? 1 : 2;
    const held = `main.load ${300 * 2 ** 20}\nmain.serve ${(110 - Math.abs((i % 120) - 60)) * 2 ** 20}`;
    return every(MINUTE, T0 + i * MINUTE, MINUTE, `cycle.inuse_space{pod=p${version},version=${version}}`, held);
  };
  await send(server, times(180, minute));
  await page.goto(address('explore', T0, 3 * HOUR, { query: query('cycle', '', HEAP) }));
  const row = page.getByRole('region', { name: 'Growth' }).getByRole('listitem').first();
  await expect(row).toHaveText(/^main\.serve.*may be load: it has also fallen from this level\+60(\.0)? MiB\/h$/);
});

test('a pod is compared with the pods that ran at the same time', async ({ page, server }) => {
  const at = T0 + 56 * MINUTE;
  await send(
    server,
    steady('hot.cpu{pod=old}', 0.4, T0, 56 * MINUTE),
    times(3, (i) => steady(`hot.cpu{pod=new-${i}}`, i ? 1 : 1.3, at, 4 * MINUTE)),
  );
  await page.goto(address('label-explorer', T0, HOUR, { query: query('hot'), group: 'pod' }));
  await page.getByRole('link', { name: 'Compare new-0 with the others' }).click();
  await expect(page.locator('.verdict h2')).toHaveText('+30 %');
});

test('a click on a function keeps the baseline and shows which caller grew', async ({ page, server }) => {
  const stacks = (n: number) => `main;orders;encode ${n}\nmain;users;encode 300\nmain;rest 600`;
  await page.goto(`${await deploy(server, 'callers', stacks(100), stacks(300))}&search=encode`);
  await page.getByRole('button', { name: 'encode', exact: true }).click();
  const callers = page.getByRole('region', { name: 'Callers', exact: true }).locator('tbody tr');
  expect(await cells(callers.first())).toEqual({
    Function: 'orders',
    Before: '100 mcores',
    After: '300 mcores',
    Difference: '+200 mcores',
  });
  expect(await cells(callers.nth(1))).toMatchObject({
    Function: 'users',
    Before: '300 mcores',
    After: '300 mcores',
  });
  await expect(callers.locator('.grew')).toHaveText(['+200']);
  await page.goBack();
  await expect(page.locator('.verdict h2')).toHaveText('+20 %');
});

test('one more sample, a new name and doubled load are no regressions', async ({ page, server }) => {
  const stacks = (name: string, n: number, rest: number) => `main;${name} ${n}\nmain;parse 300\nmain;rest ${rest}`;
  for (const [service, before, after, count, verdict] of [
    ['sample', stacks('rare', 1, 699), stacks('rare', 2, 698), 1, 'no function stands out'],
    ['load', stacks('a', 100, 600), 'main;a 200\nmain;parse 600\nmain;rest 1200', 30, 'most functions grew alike'],
    ['rename', stacks('oldName', 100, 600), stacks('newName', 100, 600), 30, 'no function changed beyond noise'],
  ] as const) {
    await page.goto(await deploy(server, service, before, after, count));
    await expect(page.locator('.verdict')).toContainText(verdict);
    await expect(rows(page).first()).toBeVisible();
    await expect(page.locator('main .grew')).toHaveCount(0);
  }
  await expect(rows(page).filter({ hasText: /^newName/ })).toContainText('moved from oldName');
});

test('the smallest of 2,001 functions is first when it grows tenfold, and the search finds any', async ({
  page,
  server,
}) => {
  const others = times(2000, (i) => `main;f${i} 2000`).join('\n');
  await page.goto(await deploy(server, 'many', `${others}\nmain;small 190`, `${others}\nmain;small 1900`, 3));
  // It adds 0.04 %, which is too little for a cause. So it follows the total.
  await expect(rows(page).nth(1)).toContainText(/^small/);
  await page.getByLabel('Search functions').fill('f1999');
  await expect(rows(page)).toHaveText([/^f1999within noise/]);
});

test('an empty baseline shows no changes, and offers one that has profiles', async ({ page, server }) => {
  await deploy(server, 'first', ...CAUSE);
  // The data fills the last sixth of the range.
  await page.goto(address('diff', T0 - 50 * MINUTE, HOUR, { query: query('first') }));
  await expect(page.getByRole('heading', { name: 'Nothing to compare' })).toBeVisible();
  await expect(rows(page)).toHaveCount(0);
  await page.getByRole('button', { name: /^Compare the two halves/ }).click();
  await expect(page.locator('.verdict h2')).toHaveText('+20 %');
  await page.goBack();
  await page.getByRole('link', { name: 'Compare before and after the deploy of 2' }).click();
  await expect(page.locator('.verdict')).toContainText('1.0 cores → 1.2 cores per instance');
});

test('the tab Compare opens on the last deploy, else on the last two runs, else on two halves', async ({
  page,
  server,
}) => {
  const run = (service: string, minute: number, seconds: number) =>
    every(
      seconds,
      T0 + minute * MINUTE,
      seconds,
      `${service}.cpu{otel.scope.name=flamectl/record}`,
      `main;parse 500\nmain;price ${100 * seconds - 500}`,
    );
  await deploy(server, 'deployed', ...CAUSE);
  await send(
    server,
    run('repeated', 0, 40),
    ...['command', 'repeated'].flatMap((service) => [run(service, 3, 10), run(service, 6, 25)]),
    steady('halved.cpu', 1, T0, 5 * MINUTE),
    steady('halved.cpu', 3, T0 + 5 * MINUTE, 5 * MINUTE),
  );
  const tabs = page.getByRole('navigation', { name: 'Tabs' });
  for (const [service, baseline, verdict] of [
    ['deployed', 'Version before', '+20 %'],
    ['command', 'Run before', '+150 %10 s → 25 s per run'],
    ['repeated', 'Run before', '+150 %'],
    ['halved', 'First half', '+200 %'],
  ] as const) {
    await page.goto(address('explore', T0 - 50 * MINUTE, HOUR, { query: query(service) }));
    const before = new URL(page.url()).searchParams.toString();
    await tabs.getByRole('link', { name: 'Compare' }).click();
    await expect(baselineMenu(page)).toHaveText(`Compared with: ${baseline}`);
    await expect(page.locator('.verdict')).toContainText(verdict);
    // The picked sides do not narrow the other tabs.
    await tabs.getByRole('link', { name: 'Flame graph' }).click();
    expect(new Set(new URL(page.url()).searchParams.toString().split('&'))).toEqual(new Set(before.split('&')));
  }
});

test('a baseline with seconds of data gives no verdict', async ({ page, server }) => {
  await send(server, every(10, T0 - 10, 10 * MINUTE, 'thin.cpu', 'main;work 1000'));
  await page.goto(address('diff', T0, 10 * MINUTE, { query: query('thin') }));
  await expect(page.locator('.verdict')).toContainText('Doubt: one side has less than a minute of profiles.');
  await expect(page.locator('.verdict h2')).toHaveClass('quiet');
});

test('a phone shows the cause on its first screen, and the baseline on request', async ({ page, server }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto(await deploy(server, 'phone', ...CAUSE));
  await expect(rows(page).first()).toBeInViewport({ ratio: 1 });
  await expect(page.getByRole('button', { name: 'Yesterday' })).toBeHidden();
  await baselineMenu(page).click();
  await expect(page.getByRole('button', { name: 'Yesterday' })).toBeInViewport({ ratio: 1 });
  await page.getByRole('button', { name: 'Edit the sides' }).click();
  await expect(page.locator('.timeline canvas')).toBeVisible();
});
