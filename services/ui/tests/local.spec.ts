/** `flamectl open`: the pages of a private server. */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, test } from '@playwright/test';
import { expectReadable } from './appearance';
import { loaded } from './fixtures';
import { ended, PROGRAMS, running } from './server';

const FILES = {
  'shop.py': 'def main():\n    price()\n\n\ndef price():\n    return sum(range(1000))\n',
  'before.folded': 'main (shop.py:2);price (shop.py:6) 300\nmain (shop.py:2);ship (shop.py:9) 700\n',
  'run.folded': 'main (shop.py:2);price (shop.py:6) 400\nv8::internal::Compiler::Run 600\n',
  'node_modules/cart/index.js': 'function add() {\n  return 1;\n}\n',
  'cart.js': 'function add() {\n  return 1;\n}\n',
  'after.folded': 'main (shop.py:2);price (shop.py:6) 900\nmain (shop.py:2);ship (shop.py:9) 700\n',
};

/** Two samples in the second line of `add`. */
function profileOfV8(url: string): string {
  const root = { id: 1, callFrame: { functionName: '(root)', url: '', lineNumber: -1 }, children: [2] };
  const callFrame = { functionName: 'add', url, lineNumber: 0 };
  const add = { id: 2, callFrame, hitCount: 2, positionTicks: [{ line: 2, ticks: 2 }] };
  return JSON.stringify({ nodes: [root, add], startTime: 0, endTime: 3000, samples: [2, 2], timeDeltas: [1000, 1000] });
}

let flamectl: ChildProcess;

/** Returns the address that flamectl prints. */
async function open(...files: string[]): Promise<string> {
  const cwd = test.info().outputPath();
  mkdirSync(join(cwd, 'node_modules/cart'), { recursive: true });
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
  writeFileSync(join(cwd, 'library.folded'), `add (${cwd}/node_modules/cart/index.js:2) 100\n`);
  writeFileSync(join(cwd, 'cart.cpuprofile'), profileOfV8(`file://${cwd}/cart.js`));
  const child = spawn(join(PROGRAMS, 'flamectl'), ['open', ...files], { cwd, env: {} });
  flamectl = child;
  running.add(child);
  const [link] = await once(createInterface(child.stdout), 'line');
  return link;
}

test.afterEach(() => ended(flamectl));

test('the link to a file logs in, and a function has the source text of the folder', async ({ page }) => {
  await page.goto(await open('after.folded'));
  await loaded(page);
  expect(page.url()).not.toContain('token');
  await page.getByRole('link', { name: 'Functions' }).click();
  await page
    .locator('.functions')
    .getByRole('button', { name: /^price/ })
    .first()
    .click();
  await expect(page.getByText('return sum(range(1000))')).toBeVisible();
});

test('the panel of an installed function names its folder once', async ({ page }) => {
  await page.goto(await open('library.folded'));
  await page.locator('.flame-canvas').press('ArrowDown');
  const panel = page.getByRole('region', { name: 'Selected frame' });
  await expect(panel.getByText('return 1;')).toBeVisible();
  await expect(panel.locator('.source-origin')).toHaveText(/^From \S+\/node_modules\/cart$/);
  await expect(panel.locator('.selected-frame')).toContainText(/dependency: cart(?! ·)/);
});

test('a run starts with the thread of its program, beside larger ones of V8', async ({ page }) => {
  await expectReadable(page, 'run', async () => {
    await page.goto(await open('run.folded'));
    await expect(page.locator('.truncated')).toContainText(/^60\s% of the total is outside this thread/);
  });
  await expect(page.locator('.crumbs [aria-current]')).toContainText('main');
  await page.getByRole('button', { name: 'Show all threads' }).click();
  await page.reload();
  await expect(page.locator('.flame-canvas')).toBeVisible();
  await expect(page.locator('.crumbs')).toHaveCount(0);
});

test('no other port can get the token, and a further tab works', async ({ page, context }) => {
  await page.goto(await open('after.folded'));
  await loaded(page);
  expect(await context.cookies()).toEqual([]);
  const tab = await context.newPage();
  await tab.goto(page.url());
  await expect(tab.locator('.sum')).toHaveText('16 s in total');
});

test('two files open their comparison', async ({ page }) => {
  await page.goto(await open('before.folded', 'after.folded'));
  await expect(page.locator('.verdict')).toContainText(/\+60\s%.*price/);
  await expect(page.locator('.incomplete')).toHaveCount(0);
  await expect(page.locator('.measures')).toHaveText('before.folded → after.folded');
  await expect(page.getByRole('link', { name: 'Endpoints' })).toHaveCount(0);

  await page.getByRole('link', { name: 'Flame graph' }).click();
  await expect(page.locator('.sum')).toHaveText('16 s in total');
  await expect(page.locator('.measures')).toHaveText('after.folded');
  await page.getByRole('link', { name: 'Compare' }).click();
  await expect(page.locator('.verdict')).toContainText(/\+60\s%.*price/);
  await expect(page.locator('.measures')).toHaveText('before.folded → after.folded');
});

test('a profile of V8 has lines and source text', async ({ page }) => {
  await page.goto(await open('cart.cpuprofile'));
  await page.getByRole('link', { name: 'Functions' }).click();
  await page.locator('.functions').getByRole('button', { name: /add/ }).first().click();
  await expect(page.locator('.source-text [aria-current] .code')).toHaveText('  return 1;');
});

test('without the token, the page asks for a login', async ({ page }) => {
  const link = await open('after.folded');
  await page.goto(link.replace(/#.*/, ''));
  await expect(page.getByRole('heading', { name: 'Log in' })).toBeVisible();
  await expect(page.getByText('price')).toHaveCount(0);
  await page.goto(link);
  await expect(page.locator('.sum')).toHaveText('16 s in total');
});

test('a file has its seconds, and nothing that only a fleet has', async ({ page }) => {
  await page.goto(await open('after.folded'));
  await expect(page.locator('.sum')).toHaveText('16 s in total');
  await expect(page.getByRole('navigation', { name: 'Tabs' }).getByRole('link')).toHaveText([
    'Flame graph',
    'Call tree',
    'Functions',
    'Labels',
  ]);
  await expect(page.locator('.measures')).toBeHidden();
});
