/** Checks a view in both themes and at the widths of a phone, a laptop and a large screen, and takes its pictures. */

import { copyFileSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Page } from '@playwright/test';
import { barriers, expect, loaded, test } from './fixtures';

export const DOCS = resolve(import.meta.dirname, '../../../docs');
const WIDTHS = { phone: [390, 844], desktop: [1440, 900], wide: [2560, 1300] } as const;

/** The file names of the pictures that the manual shows. */
export const IN_MANUAL = Array.from(
  readFileSync(join(DOCS, 'reference/ui.md'), 'utf8').matchAll(/\.\.\/ui\/([\w-]+\.png)/g),
  ([, file]) => file,
);

/** Writes a screenshot to the results of the test, and to the documentation if that shows it. */
async function photograph(page: Page, file: string) {
  const path = test.info().outputPath(file);
  await page.screenshot({ path });
  if (IN_MANUAL.includes(file)) copyFileSync(path, join(DOCS, 'ui', file));
  if (file === 'explore-desktop-light.png') copyFileSync(path, join(DOCS, 'flame-graph.png'));
}

export async function settled(page: Page) {
  await page.waitForLoadState('networkidle');
  await loaded(page);
  // Contrast is wrong while a colour or an opacity changes.
  await page.waitForFunction(() => !document.getAnimations().some((one) => one instanceof CSSTransition));
}

/** `open` loads the view. `name` starts the file names of its pictures. */
export async function expectReadable(page: Page, name: string, open: () => Promise<void>) {
  await open();
  for (const theme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme: theme, reducedMotion: 'reduce' });
    await expect(page.locator('html')).toHaveAttribute('data-theme', theme);
    await settled(page);
    // Only the colours differ between the themes.
    expect(await barriers(page, theme === 'dark' ? 'color-contrast' : undefined)).toEqual([]);
    await expect(page.locator('h1')).toHaveCount(1);
    for (const [kind, [width, height]] of Object.entries(WIDTHS)) {
      await page.setViewportSize({ width, height });
      const overflow = () =>
        page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
      await expect.poll(overflow, `${name} is wider than a ${kind}`).toBe(0);
      if (process.env.SCREENSHOTS && kind !== 'wide') {
        await settled(page);
        await photograph(page, `${name}-${kind}-${theme}.png`);
      }
    }
    await page.setViewportSize({ width: 1440, height: 900 });
  }
}
