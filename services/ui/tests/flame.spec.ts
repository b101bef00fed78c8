/** The flame graph, its tables and the time range, on a server whose few stacks are known. */

import { readFileSync } from 'node:fs';
import type { Locator, Page } from '@playwright/test';
import { asked, expect, loaded, test as shared } from './fixtures';
import { CPU, push, start } from './server';

const MINUTE = 60_000;
const LONG = 'github.com/klauspost/compress/flate.(*compressor).deflateLazy';
const JAVA = 'com.example.shop.checkout.pricing.Cart.add(java.lang.String,java.util.List)';

const callees = (first: number) =>
  Array.from({ length: 2000 }, (_, i) => `main;f${String(i).padStart(4, '0')} ${i === 0 ? first : 1}`);

/** Each profile of `shop` has 100 samples of 10 ms. */
const shop = (load: number, write: number) => [
  'main.run 5',
  'main.run;cart.Load 10',
  `main.run;cart.Load;runtime.mallocgc ${load}`,
  'main.run;store.Save;store.walk;store.walk;runtime.mallocgc 20',
  `main.run;store.Save;store.walk;os.Write ${write}`,
];

const PROFILES = {
  'shop.cpu{version=1}': shop(30, 35),
  'shop.cpu{version=2}': shop(60, 5),
  'wide.cpu{version=1}': callees(1),
  'wide.cpu{version=2}': callees(2),
  'names.cpu{version=1}': [`main;${LONG} 60`, `main;${JAVA} 40`],
};

const test = shared.extend({
  server: [
    async ({ browserName: _ }, use) => {
      const server = await start([]);
      const from = Math.floor(Date.now() / 1000) - 300;
      for (const [name, stacks] of Object.entries(PROFILES)) {
        await push(server.url, { name, format: 'folded', from: `${from}`, until: `${from + 10}` }, stacks.join('\n'));
      }
      await use(server);
      await server.stop();
    },
    { scope: 'worker', timeout: 300_000 },
  ],
});

const query = (service: string, version = 1) => `${CPU}{service_name="${service}",version="${version}"}`;
const explore = (service: string, parameters: Record<string, string> = {}) =>
  `explore?${new URLSearchParams({ query: query(service), ...parameters })}`;
const difference = (service: string, parameters: Record<string, string> = {}) =>
  `diff?${new URLSearchParams({ leftQuery: query(service), query: query(service, 2), against: 'same', view: 'graph', ...parameters })}`;
const parameter = (page: Page, name: string) => new URL(page.url()).searchParams.get(name);

async function open(page: Page, address: string) {
  await page.goto(address);
  await expect(page.getByRole('application').first()).toBeVisible();
  await loaded(page);
}

/** Presses keys in the graph, and returns the description of the selected frame. */
async function press(page: Page, ...keys: string[]): Promise<Locator> {
  for (const key of keys) {
    await page.getByRole('application').first().press(key);
    await loaded(page);
  }
  return page.locator('.selected-frame');
}

/** The number of pixels in a level of the graph whose red exceeds their blue by more than 20: yellow or orange. */
function warmPixels(page: Page, level: number): Promise<number> {
  return page.getByRole('application').evaluate(
    (canvas: HTMLCanvasElement, y) => {
      const data = canvas.getContext('2d')?.getImageData(0, y, canvas.width, 1).data ?? new Uint8ClampedArray();
      return data.filter((red, at) => at % 4 === 0 && red - (data[at + 2] ?? 0) > 20).length;
    },
    level * 20 + 1,
  );
}

test('one of 2,000 callees colours one pixel, in a search and in a difference', async ({ page }) => {
  await open(page, explore('wide', { search: 'f1000' }));
  await expect(page.locator('.found')).toContainText('0.05 %');
  await expect.poll(() => warmPixels(page, 2)).toBe(1);
  await open(page, difference('wide'));
  await expect.poll(() => warmPixels(page, 2)).toBe(1);
});

test('the inverted tree is in the address, and back returns to the zoom before it', async ({ page }) => {
  await open(page, explore('shop', { focus: 'main.run;cart.Load' }));
  await page.getByRole('button', { name: 'Inverted' }).click();
  expect([parameter(page, 'invert'), parameter(page, 'focus')]).toEqual(['1', null]);
  await open(page, page.url());
  await expect(await press(page, 'ArrowDown')).toContainText(/runtime\.mallocgc .*, 50 % of the total/);
  await expect(await press(page, 'ArrowDown')).toContainText(/cart\.Load .*30 % .* 60 % of runtime\.mallocgc/);
  await expect(await press(page, 'ArrowRight')).toContainText(/store\.walk .*20 % .* 40 % of runtime\.mallocgc/);
  await press(page, 'Enter');
  expect(parameter(page, 'focus')).toBe('runtime.mallocgc;store.walk');
  await page.goBack();
  await page.goBack();
  await expect(page.getByRole('button', { name: 'Top-down' })).toHaveAttribute('aria-pressed', 'true');
  await expect(page.locator('.crumbs [aria-current]')).toHaveText('cart.Load');
});

test('keys order and collapse the graph', async ({ page }) => {
  await open(page, explore('shop'));
  await expect(await press(page, 'ArrowDown', 'ArrowDown', 'ArrowLeft')).toContainText(/cart\.Load .*40 %/);
  await expect(await press(page, 'h', 'ArrowDown', 'ArrowDown', 'ArrowRight')).toContainText(/cart\.Load .*40 %/);
  await page.getByLabel('Search functions').fill('store.');
  await expect(page.locator('.found')).toHaveText('55 % in 3 frames');
  await press(page, 'r');
  await expect(page.locator('.found')).toHaveText('55 % in 2 frames');
  await expect(await press(page, 'l', 'ArrowDown', 'ArrowDown', 'ArrowDown')).toContainText(/os\.Write .*35 %/);
  await expect(page.locator('.found')).toHaveText('55 % in 1 frame');
  await page.getByRole('button', { name: 'Display: collapsed' }).click();
  await page.getByRole('checkbox', { name: /^Libraries/ }).uncheck();
  await expect(page.locator('.found')).toHaveText('55 % in 2 frames');
  await page.goBack();
  await expect(page.getByRole('checkbox', { name: /^Libraries/ })).toBeChecked();
});

test('both sides of Compare say what is cut, and load more', async ({ page }) => {
  await open(page, difference('shop', { nodes: '1' }).replace('diff', 'compare'));
  // Only `main.run` is sent, with its 5 samples. The whole graph has 8 frames.
  const note = 'Stacks with 95 % of the total end early';
  await expect(page.locator('.truncated')).toContainText([note, note]);
  await page.getByRole('button', { name: 'Load more frames' }).first().click();
  await expect(page.locator('.truncated')).toHaveCount(0);
});

test('the menu of a frame gives the keyboard back to the graph', async ({ page }) => {
  await open(page, explore('shop'));
  await press(page, 'ArrowDown', 'm');
  await expect(page.getByRole('menuitem').first()).toBeFocused();
  await page.keyboard.press('Escape');
  await expect(page.getByRole('application').first()).toBeFocused();
});

test('an inverted difference shows which caller grew', async ({ page }) => {
  await open(page, difference('shop'));
  await expect(await press(page, 'i', 'ArrowDown')).toContainText(
    /runtime\.mallocgc before 50 mcores · after 80 mcores/,
  );
  await expect(await press(page, 'ArrowDown')).toContainText(/cart\.Load .*\+30 mcores \(\+100 %\)/);
  await expect(await press(page, 'ArrowRight')).toContainText(/store\.walk before 20 mcores · after 20 mcores/);
});

test('pictures are exported as arranged, and stacks as recorded', async ({ page }) => {
  await open(page, explore('shop', { invert: '1' }));
  await page.getByRole('button', { name: 'Export' }).click();
  const exported = async (title: RegExp) => {
    const download = page.waitForEvent('download');
    await page.getByRole('button', { name: title }).click();
    return readFileSync(await (await download).path(), 'utf8');
  };
  // Half of 1,440 pixels, without the gap.
  expect(await exported(/^SVG/)).toMatch(/runtime\.mallocgc: [^<]+<\/title><rect x="0" y="20" width="719"/);
  expect(await exported(/^Collapsed stacks/)).toContain('main.run;cart.Load;runtime.mallocgc ');
});

test('a pasted name finds itself in the graph and in the table', async ({ page }) => {
  await open(page, explore('names', { view: 'both' }));
  await page.getByLabel('Search functions').fill(JAVA);
  await expect(page.locator('.found')).toHaveText('40 % in 1 frame');
  await expect(page.locator('.functions tbody .function-name')).toHaveText([JAVA]);
});

test('a phone folds the controls, and its table shows the function of a long name', async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  await open(page, explore('names', { view: 'both' }));
  for (const [name, own] of [
    [LONG, 'deflateLazy'],
    [JAVA, 'Cart.add'],
  ] as const) {
    const head = page.locator('.functions .function-name', { hasText: name }).locator('.name-head');
    const visible = await head.evaluate((element, length) => {
      const text = element.querySelector('bdi')?.lastChild;
      if (!(text instanceof Text)) return undefined;
      const range = new Range();
      range.setStart(text, text.length - length);
      range.setEnd(text, text.length);
      const part = range.getBoundingClientRect();
      const box = element.getBoundingClientRect();
      return part.left >= box.left && part.right <= box.right + 1 ? range.toString() : undefined;
    }, own.length);
    expect(visible).toBe(own);
  }
  expect(await page.locator('.table-scroll').evaluate((table) => table.scrollWidth - table.clientWidth)).toBe(0);
  await expect(page.getByRole('button', { name: 'Inverted' })).toBeHidden();
  await page.getByRole('button', { name: 'Options' }).click();
  await page.getByRole('button', { name: 'Inverted', exact: true }).click();
  await expect(page.getByRole('button', { name: 'Options · inverted' })).toBeVisible();
});

test('the last hour shows its age, and advances on another page', async ({ page }) => {
  await page.clock.install();
  const first = asked(page, 'SelectMergeStacktraces');
  await open(page, explore('shop'));
  const end = Number((await first).end);
  await page.clock.fastForward(5 * MINUTE);
  await expect(page.getByRole('button', { name: /^Refresh/ })).toHaveText(/^\d+ min ago$/);
  const later = asked(page, 'SelectQuantities', (body) => Number(body.end) > end);
  await page.getByRole('link', { name: 'Labels' }).click();
  expect(Number((await later).end)).toBeGreaterThanOrEqual(end + 5 * MINUTE);
  await expect(page.getByRole('button', { name: /^Refresh/ })).toHaveText('');
});

test.describe('in Berlin', () => {
  test.use({ timezoneId: 'Europe/Berlin' });
  const RANGE = { start: Date.UTC(2026, 0, 31, 13), end: Date.UTC(2026, 0, 31, 14) };

  test('typed times mean the same range in Los Angeles', async ({ page, browser }) => {
    await open(page, explore('shop'));
    await page.getByRole('button', { name: /^Time range/ }).click();
    await page.getByLabel('From', { exact: true }).fill('2026-01-31 14:00');
    await page.getByLabel('Until', { exact: true }).fill('2026-01-31 15:00');
    const here = asked(page, 'SelectMergeStacktraces', (body) => body.format === undefined);
    await page.getByRole('button', { name: 'Apply' }).click();
    expect(await here).toMatchObject(RANGE);

    const context = await browser.newContext({ timezoneId: 'America/Los_Angeles' });
    const other = await context.newPage();
    const there = asked(other, 'SelectMergeStacktraces');
    await other.goto(page.url());
    expect(await there).toMatchObject(RANGE);
    await other.getByRole('button', { name: /^Time range/ }).click();
    await expect(other.getByLabel('From', { exact: true })).toHaveValue('2026-01-31 05:00:00');
    await context.close();
    await page.goBack();
    await expect(page.getByRole('button', { name: 'Time range: Last 1h' })).toBeVisible();
  });

  test('an address without a zone is local time, and gets its zone', async ({ page }) => {
    const question = asked(page, 'SelectMergeStacktraces');
    await page.goto(explore('shop', { from: '2026-01-31 14:00', until: '2026-01-31 15:00' }));
    expect(await question).toMatchObject(RANGE);
    expect(parameter(page, 'from')).toBe('2026-01-31T14:00+01:00');
  });
});
