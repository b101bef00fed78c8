/** The list "Needs attention" of the first page, and the page of a finding. */

import type { Page } from '@playwright/test';
import { expect, loaded } from './fixtures';

export const attention = (page: Page) => page.getByRole('region', { name: 'Needs attention' });

/** Opens the first page with the findings of a demo that is stored already. */
export async function openDemo(page: Page) {
  await page.goto('?demo=1');
  await page.getByRole('button', { name: 'Show it' }).click();
  await expect(attention(page)).toContainText('Slower demo-catalog');
  // The pointer would mark the row that is now below it.
  await page.mouse.move(0, 0);
  await loaded(page);
}

export async function openEvidence(page: Page) {
  await page.locator('summary', { hasText: 'Evidence' }).click();
}
