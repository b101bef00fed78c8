/** A file holds what the page showed. */

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import type { Page } from '@playwright/test';
import { Profile } from 'pprof-format';
import { expect, loaded } from './fixtures';
import { sendGo } from './go-profiles';
import { address, every, HEAP, MINUTE, query, send, T0, test } from './scenes';
import { stacks } from './server';

const MIB = 2 ** 20;

async function openMenu(page: Page) {
  await loaded(page);
  await page.getByRole('button', { name: 'Export' }).click();
}

async function exported(page: Page, title: string): Promise<Buffer> {
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: new RegExp(`^${title}`) }).click();
  return readFileSync(await (await download).path());
}

const text = async (page: Page, title: string) => String(await exported(page, title));

async function pprof(page: Page) {
  const { sample, durationNanos } = Profile.decode(gunzipSync(await exported(page, 'pprof')));
  return { total: sample.reduce((sum, { value }) => sum + Number(value[0]), 0), seconds: Number(durationNanos) / 1e9 };
}

test('exports are read back with the total that was shown', async ({ page, server }) => {
  await send(server, every(MINUTE, T0, 2 * MINUTE, 'saved.cpu', stacks(20)));
  await page.goto(address('explore', T0, 2 * MINUTE, { query: query('saved') }));
  // Two profiles with 120 samples of 10 ms.
  const total = 2.4e9;
  await expect(page.locator('[data-total]')).toHaveAttribute('data-total', String(total));
  await openMenu(page);

  expect(await pprof(page)).toEqual({ total, seconds: 120 });
  const lines = (await text(page, 'Collapsed')).trim().split('\n');
  expect(lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)).toBe(total);
  expect(JSON.parse(await text(page, 'speedscope')).profiles[0].endValue).toBeCloseTo(total, 0);
  expect(await text(page, 'DOT')).toContain('of 2400ms total');

  const png = await exported(page, 'PNG');
  expect(png.subarray(1, 4).toString()).toBe('PNG');
  expect(png.readUInt32BE(16)).toBe(1440);
  expect(png.readUInt32BE(20)).toBeGreaterThanOrEqual(8 * 20);
});

test('a heap is exported as its mean', async ({ page, server }) => {
  const heap = `main;cache ${146 * MIB}\nmain;queue ${233 * MIB}`;
  await send(server, every(MINUTE, T0, 40 * MINUTE, 'kept.inuse_space', heap));
  await page.goto(address('explore', T0, 40 * MINUTE, { query: query('kept', '', HEAP) }));
  await expect(page.locator('.mean')).toContainText('379 MiB');
  await openMenu(page);
  expect((await pprof(page)).total).toBe(379 * MIB);
  expect(await text(page, 'Collapsed')).toBe(`${heap}\n`);
  const csv = await text(page, 'CSV');
  expect(csv).toContain('function,self (bytes),total (bytes)\n');
  expect(csv).toContain(`"cache",${146 * MIB},${146 * MIB}\n`);
});

test('an SVG has a title, units, shares and the search, and a CSV has the rates', async ({ page, server }) => {
  await send(server, every(MINUTE, T0, 5 * MINUTE, 'drawn.cpu', 'main;work 2250\nmain;gc 750'));
  await page.goto(address('explore', T0, 5 * MINUTE, { query: query('drawn'), utc: '1' }));
  await page.getByLabel('Search functions').fill('gc');
  await expect(page.locator('.found')).toHaveText('25 % in 1 frame');
  await openMenu(page);
  const svg = await text(page, 'SVG');
  expect(svg).toContain('<title>drawn, CPU time: 0.5 cores</title>');
  expect(svg).toMatch(/\d\d:00:00 – \d\d:05:00 UTC, process_cpu:.*service_name=&quot;drawn&quot;/);
  expect(svg).toContain('Search for gc: 25 %');
  const fill = (name: string) => new RegExp(`<title>${name}: [^<]*</title><rect [^>]*fill="(#\\w+)"`).exec(svg)?.[1];
  expect(fill('work')).toBe(fill('main'));
  expect(fill('gc')).not.toBe(fill('main'));
  expect(svg).toContain('<title>work: 0.375 cores, 75 % of the total');
  expect(await text(page, 'CSV')).toContain('function,self (cores),total (cores)\n"work",0.375,0.375\n');
});

test('a comparison of unequal times is exported with the rates of both sides', async ({ page, server }) => {
  const border = T0 + 20 * MINUTE;
  await send(
    server,
    every(MINUTE, T0, 20 * MINUTE, 'compared.cpu', 'main;slower 150\nmain;same 3000'),
    every(MINUTE, border, 5 * MINUTE, 'compared.cpu', 'main;slower 330\nmain;same 3000'),
  );
  const sides = { leftFrom: T0, leftUntil: border, rightFrom: border, rightUntil: border + 5 * MINUTE };
  const times = Object.fromEntries(Object.entries(sides).map(([name, time]) => [name, String(time)]));
  const queries = { leftQuery: query('compared'), rightQuery: query('compared') };
  await page.goto(address('comparison-diff', T0, 25 * MINUTE, { ...times, ...queries }));
  await openMenu(page);
  const csv = await text(page, 'CSV');
  expect(csv).toContain('"slower",0.025,0.055,0.03,0.025,0.055,0.03\n');
  expect(csv).toContain('"same",0.5,0.5,');
  const svg = await text(page, 'SVG');
  expect(svg).toContain('<title>slower: before 25 mcores, after 55 mcores, +30 mcores (+120 %), 4.76 % → 9.91 %');
  expect(svg).toMatch(/Before: .*:00:00 – \d\d:20:00.*After: .*:20:00 – \d\d:25:00/);
});

test('a range within a profile is exported with its share', async ({ page, server }) => {
  await send(server, every(MINUTE, T0, 3 * MINUTE, 'brief.cpu', 'main;work 2280'));
  await page.goto(address('explore', T0 + 70, 5, { query: query('brief') }));
  await page.getByRole('button', { name: 'Show the exact range' }).click();
  await expect(page.locator('[data-total]')).toHaveText('1.9 s in total');
  await openMenu(page);
  expect(await pprof(page)).toEqual({ total: 1.9e9, seconds: 5 });
  expect(await text(page, 'Collapsed')).toBe('main;work 1900000000\n');
});

test('a span is exported alone', async ({ page, server }) => {
  const id = '00f067aa0ba902c8';
  await sendGo(server.url, 'traced', T0, 15, [
    ['main.serve;main.pay', 0.13, { span_id: id, span_name: 'pay' }],
    ['main.serve;main.idle', 1],
  ]);
  await page.goto(address('request', T0, MINUTE, { id }));
  await openMenu(page);
  expect((await pprof(page)).total).toBe(1.3e8);
  expect(await text(page, 'Collapsed')).toBe('main.serve;main.pay 130000000\n');
});

test('the files of a partial answer say so', async ({ page, server }) => {
  await send(server, every(MINUTE, T0, 2 * MINUTE, 'lacking.cpu', 'main;work 300'));
  await page.route(/SelectMergeStacktraces/, async (route) => {
    const headers = { 'X-Flamestore-Partial': 'true', 'X-Flamestore-Missing': 'a block' };
    await route.fulfill({ response: await route.fetch(), headers });
  });
  await page.goto(address('explore', T0, 2 * MINUTE, { query: query('lacking') }));
  await openMenu(page);
  for (const form of ['SVG', 'Collapsed', 'speedscope', 'CSV'])
    expect(await text(page, form)).toContain('[incomplete: lacks a block]');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});
