/** All pages, by keyboard alone: each control is reached with Tab, and shows that it has the focus. */

import type { Locator, Page } from '@playwright/test';
import { settled } from './appearance';
import { expect, demoTest as test } from './fixtures';

const MOST_STOPS = 400;

/** The markup of the focused element, if nothing marks it. */
function unmarkedFocus(): string | undefined {
  const element = document.activeElement;
  if (!element || element === document.body) return undefined;
  const { outlineStyle, boxShadow } = getComputedStyle(element);
  return outlineStyle === 'none' && boxShadow === 'none' ? element.outerHTML.slice(0, 200) : undefined;
}

async function tabTo(page: Page, target: Locator, key: 'Tab' | 'Shift+Tab') {
  await expect(target).toBeVisible();
  await settled(page);
  const element = await target.elementHandle();
  for (let stops = 0; !(await element.evaluate((one) => one === document.activeElement)); stops += 1) {
    expect(stops, `${target} is not reached`).toBeLessThan(MOST_STOPS);
    await page.keyboard.press(key);
    expect(await page.evaluate(unmarkedFocus)).toBeUndefined();
  }
}

function keyboardOf(page: Page) {
  const use = async (target: Locator) => {
    await expect(target).toBeVisible();
    const isBehind = await target.evaluate(
      (one) => one.compareDocumentPosition(document.activeElement ?? one) === Node.DOCUMENT_POSITION_FOLLOWING,
    );
    await tabTo(page, target, isBehind ? 'Shift+Tab' : 'Tab');
    await page.keyboard.press('Enter');
  };
  return {
    use,
    link: (name: string | RegExp) => use(page.getByRole('link', { name, exact: true }).first()),
    button: (name: string | RegExp) => use(page.getByRole('button', { name, exact: true }).first()),
  };
}

test('the keyboard leads from a finding through all tabs of its service', async ({ page }) => {
  const { use, link, button } = keyboardOf(page);
  await page.goto('');
  await link(/^Slower demo-catalog /);
  await use(page.locator('summary', { hasText: 'Evidence' }));
  await expect(page.locator('.changes tbody tr').first()).toBeVisible();
  await link('Services');
  await link('demo-catalog');
  await button('main.slugOf');
  await expect(page.getByRole('region', { name: 'Selected frame' })).toContainText('regexp.MustCompile');
  await button('Close');
  for (const [tab, content] of [
    ['Call tree', '.call'],
    ['Functions', '.functions tbody tr'],
    ['Compare', '.verdict'],
    ['Labels', '.small-chart canvas'],
    ['Endpoints', '.endpoints tbody tr'],
  ] as const) {
    await link(tab);
    await expect(page.locator(content).first()).toBeVisible();
  }
  await use(page.locator('.slowest a').first());
  await expect(page).toHaveURL(/request\?.*id=/);
  await tabTo(page, page.getByRole('application'), 'Tab');
});

test('the keyboard leads through the search, Costs, Files and the menu', async ({ page }) => {
  const { use, link, button } = keyboardOf(page);
  await page.goto('');
  await use(page.getByLabel('Search services'));
  await page.keyboard.type('slugof');
  await link('main.slugOf');
  await expect(page.locator('.fleet h2')).toContainText('in main.slugOf');

  await link('Files');
  const chooser = page.waitForEvent('filechooser');
  await button(/^Drop profiles/);
  await (await chooser).setFiles({ name: 'typed.txt', mimeType: 'text/plain', buffer: Buffer.from('main;work 3\n') });
  await link('All files');
  await button('Delete typed.txt');
  await button('Delete');
  await expect(page.getByRole('link', { name: 'typed.txt' })).toHaveCount(0);

  for (const [name, last] of [
    ['Status', page.locator('summary', { hasText: 'limits' })],
    ['Send profiles', page.getByRole('button', { name: 'Alloy' })],
    ['Demo', page.getByRole('button', { name: 'Show it' })],
  ] as const) {
    await button('Menu');
    await link(name);
    await use(last);
  }
  await expect(page.locator('.service')).toHaveCount(6);
});
