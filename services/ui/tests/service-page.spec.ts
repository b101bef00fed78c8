/** The overview of a service, and its waiting time. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from '@playwright/test';
import { MEASURES } from '../web/overview/measures';
import { DOCS } from './appearance';
import { barriers, expect, loaded } from './fixtures';
import { address, every, MINUTE, query, send, sendPprof, steady, T0, test } from './scenes';
import { shell } from './server';

const charts = (page: Page) => page.getByRole('navigation', { name: 'Overview' }).locator('.tile');

test('the overview leads to the own function that waits, and a drag selects the time in all charts', async ({
  page,
  server,
}) => {
  const waits = (name: string, file: string, used: number) => ({
    labels: { __name__: 'wall', service_name: 'waiter', pod: name },
    types: { sample: 'wall', period: 'wall' },
    from: T0,
    seconds: 4 * MINUTE,
    used,
    function: { name, file },
  });
  await sendPprof(server, [waits('main.fetchPrice', 'main.go', 240), waits('runtime.gopark', 'runtime/proc.go', 5760)]);
  await send(
    server,
    steady('waiter.cpu{pod=a,otel.scope.name=com.grafana.pyroscope/go}', 1, T0, 4 * MINUTE),
    steady('waiter.cpu{pod=b}', 1, T0 + 2 * MINUTE, 2 * MINUTE),
    every(MINUTE, T0, 4 * MINUTE, 'waiter.inuse_space{pod=a}', 'main;cache 2048'),
  );
  await page.goto(address('explore', T0, 4 * MINUTE, { query: query('waiter') }));
  const others = ['Memory in use 2 KiB', 'Wall-clock time 1 thread in own code'];
  await expect(charts(page)).toHaveText(['CPU time 1.5 cores', ...others, 'Instances 1 to 2']);

  await charts(page).nth(2).locator('svg').click();
  const hide = page.getByRole('checkbox', { name: 'Hide stacks without own code (96 %)' });
  await expect(hide).toBeChecked();
  const names = page.locator('.functions .function-name');
  await expect(names).toHaveText(['main.fetchPrice']);
  await expect(page.locator('.mean h2')).toHaveText('1 thread');
  await hide.uncheck();
  await expect(page.locator('.mean h2')).toHaveText('25 threads');
  await expect(names).toHaveText(['runtime.gopark', 'main.fetchPrice']);

  const box = await charts(page).first().locator('svg').boundingBox();
  if (!box) throw new Error('the chart is not visible');
  await page.mouse.move(box.x + box.width * 0.55, box.y + 10);
  await page.mouse.down();
  await page.mouse.move(box.x + box.width * 0.95, box.y + 10);
  await expect(page.locator('.tile-dragged')).toHaveCount(4);
  await page.mouse.up();
  await page.getByRole('button', { name: 'Not sent: allocations' }).click();
  await expect(charts(page)).toHaveText(['CPU time 2 cores', ...others, 'Instances 2']);
  await expect(charts(page).nth(2)).toHaveAttribute('aria-current', 'true');
  await expect(page.locator('.profiler-settings code')).toHaveText(['ProfileAllocSpace']);
  await loaded(page);
  expect(await barriers(page)).toEqual([]);
});

test('the manual has each setting that the overview names', () => {
  const manual = ['send-profiles', 'waiting', 'record']
    .map((page) => readFileSync(join(DOCS, `using/${page}.md`), 'utf8'))
    .join();
  const words = MEASURES.flatMap(({ settings }) => Object.values(settings).flat()).flatMap((text) =>
    text.split(/[ ,]/),
  );
  expect(words.filter((word) => !manual.includes(word))).toEqual([]);
});

test('a kiosk has the theme of its address, and the mean of flamectl for a range of no whole steps', async ({
  page,
  server,
}) => {
  await send(server, steady('odd.cpu', 1, T0, MINUTE), steady('odd.cpu', 5, T0 + MINUTE, MINUTE));
  await page.goto(address('explore', T0, 64, { query: query('odd'), kiosk: '1', theme: 'dark' }));
  await expect(page.locator('.mean')).toHaveText('1.25 cores on average');
  await expect(page.locator('html')).toHaveAttribute('data-theme', 'dark');
  const printed = await shell(`flamectl --url ${server.url} query odd --from ${T0} --until ${T0 + 64} 2>&1`, {});
  expect(printed).toContain('mean 1.25 cores');
});
