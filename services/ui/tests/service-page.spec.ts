/** The page of a service: its measures, its tabs and its side panel. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from '@playwright/test';
import { MEASURES } from '../web/overview/measures';
import { DOCS } from './appearance';
import { barriers, expect, loaded } from './fixtures';
import { address, cells, every, HOUR, MINUTE, query, send, sendPprof, steady, T0, test } from './scenes';
import { CPU, type Server, shell } from './server';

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
  await page.goto(address('explore', T0, 4 * MINUTE, { query: query('waiter'), view: 'both' }));
  const memory = 'Live heap 2 KiB latest';
  await expect(page.locator('.timeline-title')).toHaveText('CPU time');
  await expect(charts(page)).toHaveText([memory, 'Wall-clock time 1 thread in own code', 'Instances 1 to 2']);

  await charts(page).nth(1).locator('svg').click();
  const hide = page.getByRole('checkbox', { name: 'Hide stacks without own code (96 %)' });
  await expect(hide).toBeChecked();
  const names = page.locator('.functions .function-name');
  await expect(names).toHaveText(['main.fetchPrice']);
  await expect(page.locator('.mean h2')).toHaveText('1 thread');
  await hide.uncheck();
  await expect(page.locator('.mean h2')).toHaveText('25 threads');
  await expect(names).toHaveText(['runtime.gopark', 'main.fetchPrice']);

  await expect(charts(page).first()).toHaveText('CPU time 1.5 cores');
  const box = await charts(page).first().locator('svg').boundingBox();
  if (!box) throw new Error('the chart is not visible');
  await page.mouse.move(box.x + box.width * 0.55, box.y + 10);
  await page.mouse.down();
  await page.mouse.move(box.x + box.width * 0.95, box.y + 10);
  await expect(page.locator('.tile-dragged')).toHaveCount(3);
  await page.mouse.up();
  await page.getByRole('button', { name: 'Not sent: allocations' }).click();
  await expect(charts(page)).toHaveText(['CPU time 2 cores', memory, 'Instances 2']);
  await expect(page.locator('.timeline-title')).toHaveText('Wall-clock time');
  await expect(page.locator('.profiler-settings code')).toHaveText(['ProfileAllocSpace']);
  await loaded(page);
  expect(await barriers(page)).toEqual([]);
});

const tab = (page: Page, name: string) => page.getByRole('navigation', { name: 'Tabs' }).getByRole('link', { name });
const parameter = (page: Page, name: string) => new URL(page.url()).searchParams.get(name);

/** Sends a service with one core, and returns the address of a page for it. */
async function shop(server: Server, service: string) {
  const stacks = 'main;serve;price;round 3000\nmain;serve;load;parse 1800\nmain;gc 1200';
  await send(server, every(MINUTE, T0, 4 * MINUTE, `${service}.cpu{zone=a,version=7}`, stacks));
  return (path: string, others = {}) => address(path, T0, 4 * MINUTE, { query: query(service), ...others });
}

/** The bodies of the requests that read profiles, from now on. */
function reads(page: Page): Record<string, unknown>[] {
  const bodies: Record<string, unknown>[] = [];
  page.on('request', (request) => {
    if (/\/(SelectQuantities|SelectMergeStacktraces|lines)$/.test(request.url())) bodies.push(request.postDataJSON());
  });
  return bodies;
}

test('each measure is asked for and drawn once, also goroutines', async ({ page, server }) => {
  const at = await shop(server, 'measured');
  await send(server, every(MINUTE, T0, 4 * MINUTE, 'measured.goroutines{zone=a,version=7}', 'main;wait 12'));
  const bodies = reads(page);
  await page.goto(at('explore'));
  await expect(charts(page)).toHaveText([/^Goroutines 12/, 'Instances 1']);
  await expect(page.locator('.glance')).toHaveText('version 7');
  await loaded(page);
  const timelines = bodies.filter(({ step }) => step).map(({ profileTypeID }) => profileTypeID);
  expect(timelines).toEqual([CPU, expect.stringContaining('goroutine')]);
  await charts(page).first().locator('.tile-title').click();
  await expect(page.locator('.timeline-title')).toHaveText('Goroutines');
  await expect(charts(page)).toHaveText(['CPU time 1 core', 'Instances 1']);
});

test('the tabs keep the selection, and three of them share one answer', async ({ page, server }) => {
  const at = await shop(server, 'tabbed');
  await page.goto(at('explore', { hide: 'gc' }));
  await expect(page.getByRole('navigation', { name: 'Pages' }).getByRole('link')).toHaveText([
    'Services',
    'Costs',
    'Files',
  ]);
  await expect(page.getByRole('application')).toBeVisible();
  await loaded(page);
  const bodies = reads(page);
  await tab(page, 'Call tree').click();
  const calls = page.locator('.call');
  await expect(calls).toHaveText(['main', 'serve', 'price', 'round', 'load']);
  await page.getByRole('button', { name: 'Frames below load' }).click();
  expect(await cells(page.locator('.call-tree tbody tr').last())).toEqual({
    Function: 'parse',
    Total: '300 mcores 37.5 %',
    Self: '300 mcores 37.5 %',
  });
  await page.getByLabel('Search functions').fill('parse');
  await expect(calls).toHaveText(['main', 'serve', 'load', 'parse']);
  await tab(page, 'Functions').click();
  await expect(page.locator('.functions tbody tr')).toHaveText([/^parse300 /]);
  expect(bodies).toEqual([]);
  for (const name of ['Labels', 'Endpoints', 'Compare', 'Flame graph']) {
    await tab(page, name).click();
    await expect(page).toHaveTitle(`tabbed · ${name} · Flamestore`);
    await expect(tab(page, name)).toBeFocused();
    await loaded(page);
  }
  await expect(page.locator('.mean')).toHaveText('0.8 cores on average');
});

test('the addresses of earlier releases open their tabs', async ({ page, server }) => {
  const at = await shop(server, 'released');
  for (const [path, others, name, shown] of [
    ['', {}, 'Flame graph', '.flame-canvas'],
    ['explore', { view: 'both' }, 'Flame graph', '.side-panel .functions'],
    ['explore', { view: 'table' }, 'Functions', '.functions'],
    ['explore', { fn: 'price' }, 'Flame graph', '.sandwich-columns'],
    ['diff', { against: 'same' }, 'Compare', '.verdict'],
    ['comparison', { against: 'same' }, 'Compare', '.half-card.left'],
    ['request', {}, 'Endpoints', '.request-field'],
    ['tag-explorer', { group: 'zone' }, 'Labels', '.label-table'],
  ] as const) {
    await page.goto(at(path, others));
    await expect(tab(page, name)).toHaveAttribute('aria-current', 'page');
    await expect(page.locator(shown)).toBeVisible();
  }
});

test('the key g reaches the graph, also from another tab', async ({ page, server }) => {
  const at = await shop(server, 'keyed');
  for (const path of ['explore', 'label-explorer']) {
    await page.goto(at(path));
    await expect(page.locator('.tab-content :is(.flame-canvas, .constant-labels)')).toBeVisible();
    await page.keyboard.press('g');
    await expect(page.getByRole('application')).toBeFocused();
  }
});

test('a click on a frame opens its side panel, and its callers become the breadcrumb', async ({ page, server }) => {
  const at = await shop(server, 'clicked');
  await page.goto(at('explore'));
  const graph = page.getByRole('application').first();
  const panel = page.getByRole('region', { name: 'Selected frame' });
  await expect(graph).toBeVisible();
  await loaded(page);
  await expect(page.locator('.side-panel')).toHaveCount(0);
  // The fourth row has `load` and then `price`, to the right of `gc`.
  await graph.click({ position: { x: 1200, y: 70 } });
  await expect(panel).toContainText('price in this frame: 0.5 cores, 50 % of the total');
  await expect(panel.getByRole('heading')).toHaveText(['Lines', 'History', 'Callers', 'Callees']);
  await expect(page.locator('.crumbs button')).toHaveText(['total', 'main', 'serve', 'price']);
  await expect(graph).toHaveCSS('height', '40px');
  await graph.press('ArrowUp');
  await expect(page.locator('.crumbs [aria-current]')).toHaveText('serve');
  await expect(panel).toContainText('0.8 cores with everything it calls');
  await page.reload();
  await expect(panel).toContainText('0.8 cores with everything it calls');
  await panel.getByRole('button', { name: 'Close' }).click();
  await expect(panel).toHaveCount(0);
  expect(parameter(page, 'fn')).toBeNull();

  await page.setViewportSize({ width: 1920, height: 1080 });
  await page.locator('.side-panel').getByRole('button', { name: 'parse' }).click();
  await expect(panel).toContainText('0.3 cores with everything it calls');
  await expect(graph).toHaveAccessibleName(/^Flame graph of clicked/);
});

test('the manual has each setting that the overview names', () => {
  const manual = ['send-profiles', 'regressions', 'record']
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

test('the version comes from the labels that the server is set to, whatever their names are', async ({
  page,
  server,
}) => {
  await send(server, steady('tagged.cpu{image_tag=v7,release=blue}', 1, T0, 2 * MINUTE));
  await page.goto(address('explore', T0, 2 * MINUTE, { query: query('tagged') }));
  await expect(page.locator('.glance')).toHaveText('version v7');
});

test('a file of five minutes leads with its seconds, and can show rates', async ({ page, server }) => {
  await send(server, { name: 'build.cpu', from: T0, seconds: 5 * MINUTE, stacks: 'main;compile 4500' });
  await page.goto(address('explore', T0 - 5 * MINUTE, 15 * MINUTE, { query: query('build') }));
  await expect(page.locator('.sum h2')).toHaveText('45 s');
  await expect(page.locator('.sum')).toContainText('in a run of 5 min');
  await page.getByRole('button', { name: 'Display' }).click();
  await page.getByRole('button', { name: 'Rates' }).click();
  await expect(page.locator('.mean h2')).toHaveText('0.15 cores');
});

test('the way back to the total stays in sight after a deep zoom', async ({ page, server }) => {
  const stack = Array.from({ length: 60 }, (_, depth) => `function${depth}`).join(';');
  await send(server, { name: 'deep.cpu', from: T0, seconds: MINUTE, stacks: `${stack} 100` });
  await page.goto(address('explore', T0, MINUTE, { query: query('deep'), focus: stack }));
  await expect(page.locator('.crumbs [aria-current]')).toBeInViewport();
  await expect(page.locator('.crumbs').getByRole('button', { name: 'total' })).toBeInViewport({ ratio: 0.9 });
});

test('the panel names the figure of a frame, and that of all frames of its function', async ({ page, server }) => {
  const stacks = 'a (shop.py:1);price (shop.py:7) 3000\nb (shop.py:2);price (shop.py:7) 1800';
  await send(server, every(MINUTE, T0, 10 * MINUTE, 'two-frames.cpu', stacks));
  await page.goto(address('explore', T0, 10 * MINUTE, { query: query('two-frames'), view: 'tree' }));
  await page.locator('.call', { hasText: 'price' }).first().click();
  const panel = page.getByRole('region', { name: 'Selected frame' });
  await expect(panel).toContainText('in this frame: 0.5 cores');
  await expect(panel).toContainText('In all frames of the function: 0.8 cores');
});

test('the processes of one run are not counted as instances', async ({ page, server }) => {
  const process = (pid: number, seconds: number) =>
    every(seconds, T0 + HOUR, seconds, `forks.cpu{instance=host:${pid}}`, 'main;work 100');
  await send(server, process(1, 10), process(2, 7));
  await page.goto(address('explore', T0 + HOUR / 2, HOUR, { query: query('forks') }));
  await expect(page.locator('.sum')).toHaveText('2 s CPU time in a run of 10 s');
  await expect(page.locator('.card-head .mean')).toHaveText('0.2 cores while it ran');
});
