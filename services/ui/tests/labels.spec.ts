import { asked, expect, test } from './fixtures';
import { CPU } from './server';

test('the values of a label stand with their cost, and lead to the other pages', async ({ page }) => {
  await page.goto(
    `label-explorer?${new URLSearchParams({ query: `${CPU}{service_name="checkout"}`, group: 'region' })}`,
  );
  const rows = page.locator('.functions tbody tr');
  await expect(rows).toHaveCount(2);
  await expect(rows.first()).toContainText('%');
  const question = asked(page, 'SelectQuantities', (body) => String(body.groupBy) === 'version');
  await page.getByRole('button', { name: /^Label:/ }).click();
  await page.getByRole('option', { name: 'version' }).click();
  await question;
  const diff = asked(page, 'compare');
  await page.getByRole('link', { name: 'Compare 2.4.0 with the others' }).click();
  const { left, right } = (await diff) as Record<string, { labelSelector: string }>;
  expect(left?.labelSelector).toContain('version!="2.4.0"');
  expect(right?.labelSelector).toContain('version="2.4.0"');
});
