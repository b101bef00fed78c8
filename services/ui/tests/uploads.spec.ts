/** No file is lost without a message, and a list and a comparison say what they have. */

import { test as base, type Page } from '@playwright/test';
import { Profile, StringTable } from 'pprof-format';
import { expectReadable, settled } from './appearance';
import { expect, sharedServer } from './fixtures';
import type { Server } from './server';

const MOST_FILES = 4;

/** Each test has a tenant of its own. */
const test = base.extend<object, { server: Server }>({
  server: sharedServer(`{ multitenancy_enabled: true, limits: { max_adhoc_profiles: ${MOST_FILES} } }`),
  baseURL: async ({ server }, use) => use(server.url),
});

const file = (name: string, content: string | Uint8Array = 'main;work 3\n') => ({
  name,
  mimeType: 'application/octet-stream',
  buffer: Buffer.from(content),
});
const choose = (page: Page, ...files: ReturnType<typeof file>[]) =>
  page.getByLabel('Profiles to upload').setInputFiles(files);
const listed = async (page: Page) => (await page.locator('.uploads a').allInnerTexts()).sort();

function heap(objects: number, bytes: number): Uint8Array {
  const stringTable = new StringTable();
  const type = (name: string, unit: string) => ({ type: stringTable.dedup(name), unit: stringTable.dedup(unit) });
  return new Profile({
    stringTable,
    sampleType: [type('alloc_objects', 'count'), type('inuse_space', 'bytes')],
    function: [{ id: 1, name: stringTable.dedup('main.keep') }],
    location: [{ id: 1, line: [{ functionId: 1 }] }],
    sample: [{ locationId: [1], value: [objects, bytes] }],
  }).encode();
}

test('each file of a choice is stored under its name, or has a message', async ({ page }) => {
  const names = ['Größe 测试 (v1.2) #3.folded', 'a_b.txt', 'c.txt', 'd.txt'];
  await expectReadable(page, 'uploads', async () => {
    await page.goto('adhoc?tenant=choice');
    await choose(page, file('words.txt', 'no stacks\n'), ...names.map((name) => file(name)), file('surplus.txt'));
    await expect(page.getByRole('alert')).toHaveText([
      /^words\.txt was not stored: /,
      /^surplus\.txt was not stored: .*limit/,
    ]);
  });
  await expect(page.getByText('Stored 4 of 6 files.')).toBeVisible();
  await expect(page.getByText('server is busy')).toHaveCount(0);
  await expect.poll(() => listed(page)).toEqual(names);
});

test('a broken file of a drop does not stop the others', async ({ page }) => {
  await page.goto('adhoc?tenant=drop');
  const dataTransfer = await page.evaluateHandle(() => {
    const dropped = new DataTransfer();
    for (const [name, text] of Object.entries({ 'a.txt': 'main 1', 'broken.txt': '{', 'c.txt': 'main 2' }))
      dropped.items.add(new File([text], name));
    return dropped;
  });
  await page.getByRole('button', { name: /^Drop profiles/ }).dispatchEvent('drop', { dataTransfer });
  await expect(page.getByRole('alert')).toHaveText([/^broken\.txt was not stored: /]);
  await expect.poll(() => listed(page)).toEqual(['a.txt', 'c.txt']);
});

test('a file that somebody else has deleted leaves the list', async ({ page, request }) => {
  await page.goto('adhoc?tenant=deleted');
  await choose(page, file('a.txt'), file('b.txt'));
  await expect.poll(() => listed(page)).toEqual(['a.txt', 'b.txt']);
  for (const link of await page.locator('.uploads a').all()) {
    const id = new URL(String(await link.getAttribute('href')), page.url()).searchParams.get('id');
    await expect(await request.delete(`api/v1/adhoc/${id}`, { headers: { 'X-Scope-OrgID': 'deleted' } })).toBeOK();
  }
  await page.getByRole('button', { name: 'Delete a.txt' }).click();
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await expect(page.getByText('Nothing was uploaded yet.')).toBeVisible();
});

test('a comparison of files names the type that it shows, and has both totals', async ({ page }) => {
  await page.goto('adhoc?tenant=heaps');
  await choose(page, file('before.pprof', heap(7, 2048)), file('after.pprof', heap(14, 3072)));
  await expect(page.getByText('Stored 2 of 2 files.')).toBeVisible();
  await expectReadable(page, 'two-files', async () => {
    await page.getByRole('link', { name: 'after.pprof' }).click();
    await page.getByRole('button', { name: /^Compare with/ }).click();
    await page.getByRole('option', { name: /^before\.pprof/ }).click();
    await expect(page.locator('.sum')).toHaveText(/^2 KiB → 3 KiB inuse_space in total, \+50\s%$/);
  });
  await page.getByRole('button', { name: 'Sample type: inuse_space' }).click();
  await page.getByRole('option', { name: 'alloc_objects' }).click();
  await expect(page.locator('.sum')).toHaveText(/^7.* → 14.* alloc_objects in total/);
});

test('several tenants together are asked for one where they have no content', async ({ page }) => {
  const headers = { 'X-Scope-OrgID': 'a' };
  await expect(
    await page.request.post('ingest?name=shop&format=folded&from=now-20s&until=now-10s', { headers, data: 'main 1' }),
  ).toBeOK();
  for (const path of ['?', 'status?', '?demo=1&', 'adhoc?']) {
    await page.goto(`${path}tenant=a|b`);
    await expect(page.locator('.one-tenant')).toContainText('kept for each tenant. Choose one: a, b.');
    await settled(page);
    await expect(page.getByRole('alert')).toHaveCount(0);
    await expect(page.getByText('multiple org')).toHaveCount(0);
  }
  await page.getByRole('link', { name: 'b', exact: true }).click();
  await expect(page.getByText('Nothing was uploaded yet.')).toBeVisible();
});
