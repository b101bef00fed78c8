import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { Profile } from 'pprof-format';
import { expect, test } from './fixtures';

test('dropped files are shown, compared and deleted', async ({ page }) => {
  await page.goto('adhoc');
  const input = page.getByLabel('Profiles to upload');
  const file = (name: string, text: string) => ({ name, mimeType: 'text/plain', buffer: Buffer.from(text) });
  await input.setInputFiles(file('before.txt', 'main;work 30\nmain;idle 5\n'));
  await expect(page.getByRole('application')).toBeVisible();
  await expect(page.getByRole('heading', { name: 'before.txt' })).toBeVisible();
  await page.getByRole('link', { name: 'All files' }).click();
  await input.setInputFiles(file('after.txt', 'main;work 60\nmain;idle 5\n'));
  await expect(page.getByRole('heading', { name: 'after.txt' })).toBeVisible();
  await page.getByRole('button', { name: /^Compare with/ }).click();
  await page.getByRole('option', { name: /^before\.txt/ }).click();
  await expect(page.getByRole('heading', { name: 'before.txt → after.txt' })).toBeVisible();
  await page.getByRole('button', { name: 'Table' }).click();
  await expect(page.locator('.functions tbody tr').first()).toContainText('work');
  await page.getByRole('link', { name: 'All files' }).click();
  await page.getByRole('button', { name: 'Delete before.txt' }).click();
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await expect(page.locator('.uploads li')).toHaveText([/^after\.txt/]);
  await page.reload();
  await expect(page.locator('.uploads li')).toHaveCount(1);
});

test('a file has the tabs and the side panel of a service', async ({ page }) => {
  await page.goto('adhoc');
  const buffer = Buffer.from('main;a;parse;scan 30\nmain;b;parse 10\nmain;idle 5\n');
  await page.getByLabel('Profiles to upload').setInputFiles({ name: 'calls.txt', mimeType: 'text/plain', buffer });
  expect((await page.getByRole('application').boundingBox())?.width).toBeGreaterThan(1300);
  await page.getByRole('link', { name: 'Call tree' }).click();
  await expect(page.locator('.call').filter({ hasText: 'scan' })).toBeVisible();
  await page.getByRole('link', { name: 'Functions' }).click();
  await page.locator('.functions').getByRole('button', { name: 'parse', exact: true }).click();
  const panel = page.getByRole('region', { name: 'Selected frame' });
  await expect(panel).toContainText(/40.* with everything it calls, 10.* itself/);
  await expect(panel.getByRole('application', { name: /^Callers of parse/ })).toBeVisible();
  await page.getByRole('link', { name: 'All files' }).click();
  await page.getByRole('button', { name: 'Delete calls.txt' }).click();
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await expect(page.getByRole('link', { name: 'calls.txt' })).toHaveCount(0);
});

test('a file of a real program has its own code, its kinds and its lines', async ({ page }) => {
  await page.goto('adhoc');
  await page.getByLabel('Profiles to upload').setInputFiles(join(import.meta.dirname, 'recordings/go-2.1.0-1.pprof'));
  await expect(page.getByRole('list', { name: 'Kinds of code' })).toContainText(/standard library.*own code/);
  await page
    .getByRole('region', { name: 'Own code' })
    .getByRole('button', { name: /Validate/ })
    .click();
  const lines = page.getByRole('region', { name: 'Lines' });
  await expect(lines.locator('.source')).toContainText(/\.go:\d+/);
  await expect(lines.locator('tbody tr').first()).toContainText(/^30\s*0\.01\s/);
  await page.getByRole('link', { name: 'All files' }).click();
  await page.getByRole('button', { name: 'Delete go-2.1.0-1.pprof' }).click();
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await expect(page.getByRole('link', { name: 'go-2.1.0-1.pprof' })).toHaveCount(0);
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
