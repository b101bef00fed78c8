import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { Page } from '@playwright/test';
import { Profile } from 'pprof-format';
import { expect, test } from './fixtures';
import { address, every, MINUTE, query, send, T0 } from './scenes';
import { stacks } from './server';

async function exported(page: Page, title: string): Promise<Buffer> {
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: new RegExp(`^${title}`) }).click();
  return readFileSync(await (await download).path());
}

test('exports are read back with the total that was shown', async ({ page, server }) => {
  await send(server, every(MINUTE, T0, 2 * MINUTE, 'saved.cpu', stacks(20)));
  await page.goto(address('explore', T0, 2 * MINUTE, { query: query('saved') }));
  // Two profiles with 120 samples of 10 ms.
  const total = 2.4e9;
  await expect(page.locator('[data-total]')).toHaveAttribute('data-total', String(total));
  await page.getByRole('button', { name: 'Export' }).click();

  const profile = Profile.decode(gunzipSync(await exported(page, 'pprof')));
  const values = profile.sample.map(({ value }) => Number(value[0]));
  expect(values.reduce((sum, value) => sum + value, 0)).toBe(total);
  expect(profile.stringTable.strings).toContain('shop/price.applyDiscounts');

  const lines = String(await exported(page, 'Collapsed'))
    .trim()
    .split('\n');
  expect(lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)).toBe(total);

  const speedscope = JSON.parse(String(await exported(page, 'speedscope')));
  expect(speedscope.profiles[0].endValue).toBe(total);

  const png = await exported(page, 'PNG');
  expect(png.subarray(1, 4).toString()).toBe('PNG');
  expect(png.readUInt32BE(16)).toBe(1440);
  expect(png.readUInt32BE(20)).toBeGreaterThanOrEqual(6 * 20);

  expect(String(await exported(page, 'SVG'))).toContain('applyDiscounts');
  expect(String(await exported(page, 'DOT'))).toContain('digraph');
  expect(String(await exported(page, 'CSV'))).toMatch(/"shop\/price.applyDiscounts",\d+,\d+/);
});

test('dropped files are shown, compared and deleted', async ({ page }) => {
  await page.goto('adhoc');
  const input = page.getByLabel('Profiles to upload');
  const file = (name: string, text: string) => ({ name, mimeType: 'text/plain', buffer: Buffer.from(text) });
  await input.setInputFiles(file('before.txt', 'main;work 30\nmain;idle 5\n'));
  await expect(page.getByRole('application')).toBeVisible();
  await expect(page.getByRole('heading', { name: 'before.txt' })).toBeVisible();
  await input.setInputFiles(file('after.txt', 'main;work 60\nmain;idle 5\n'));
  await expect(page.getByRole('heading', { name: 'after.txt' })).toBeVisible();
  await page.getByRole('button', { name: 'Compare with before.txt' }).click();
  await expect(page.getByRole('heading', { name: 'before.txt → after.txt' })).toBeVisible();
  await page.getByRole('button', { name: 'Table' }).click();
  await expect(page.locator('.functions tbody tr').first()).toContainText('work');
  await page.getByRole('button', { name: 'Delete before.txt' }).click();
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await expect(page.getByRole('heading', { name: 'after.txt' })).toBeVisible();
  await expect(page.locator('.uploads li')).toHaveCount(1);
  await page.reload();
  await expect(page.locator('.uploads li')).toHaveCount(1);
});

test('the CPU profile of a real program is shown as time', async ({ page }) => {
  const file = join(import.meta.dirname, '../../../tests/bench/corpus/compiler/cpu.pb.gz');
  const { sample } = Profile.decode(gunzipSync(readFileSync(file)));
  const seconds = sample.reduce((sum, { value }) => sum + Number(value[1]), 0) / 1e9;
  await page.goto('adhoc');
  await page.getByLabel('Profiles to upload').setInputFiles(file);
  await page.getByRole('button', { name: /^Sample type/ }).click();
  await page.getByRole('option', { name: 'cpu' }).click();
  await expect(page.locator('.card-head')).toContainText(`${seconds} s`);
});
