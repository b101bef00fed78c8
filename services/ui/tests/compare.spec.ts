import type { Locator, Page } from '@playwright/test';
import { asked, expect, loaded, test } from './fixtures';
import { baselineMenu } from './scenes';
import { CPU } from './server';

const QUERY = `${CPU}{service_name="checkout"}`;
const HOUR = 3600_000;

interface Sides {
  left: { start: number; end: number; labelSelector: string };
  right: { start: number; end: number; labelSelector: string };
}

test('what grew since yesterday is found in three clicks from the first page', async ({ page }) => {
  await page.goto('');
  await page.locator('.service', { hasText: 'checkout' }).locator('.service-main').click();
  await page.getByRole('navigation', { name: 'Tabs' }).getByRole('link', { name: 'Compare' }).click();
  const question = asked(page, 'compare', (body) => {
    const { left, right } = body as unknown as Sides;
    return right.start - left.start === 24 * HOUR;
  });
  await baselineMenu(page).click();
  await page.getByRole('button', { name: 'Yesterday' }).click();
  await question;
  await expect(page.locator('.functions tbody tr').first()).toContainText('shop/price.applyDiscounts');
});

test('the addresses of Pyroscope open the matching pages', async ({ page }) => {
  const times = { from: 'now-1h', until: 'now' };
  await page.goto(`?${new URLSearchParams({ query: QUERY, ...times })}`);
  await expect(page.locator('[data-total]')).toBeVisible();
  const diff = asked(page, 'compare');
  await page.goto(
    `comparison-diff?${new URLSearchParams({
      leftQuery: `${CPU}{service_name="checkout", version="2.3.1"}`,
      leftFrom: 'now-1h',
      leftUntil: 'now-30m',
      rightQuery: `${CPU}{service_name="checkout", version="2.4.0"}`,
      rightFrom: 'now-30m',
      rightUntil: 'now',
    })}`,
  );
  const { left, right } = (await diff) as unknown as Sides;
  expect(left.labelSelector).toContain('version="2.3.1"');
  expect(right.labelSelector).toContain('version="2.4.0"');
  // A comparison leaves out the end of each side, so a profile on the border counts once.
  expect(left.end).toBe(right.start);
  await page.goto(`comparison?${new URLSearchParams({ query: QUERY, ...times, against: '1d' })}`);
  await expect(page.getByRole('application')).toHaveCount(2);
  await page.goto(`tag-explorer?${new URLSearchParams({ query: QUERY, ...times })}`);
  await expect(page.getByRole('heading', { name: /CPU time by/ })).toBeVisible();
});

test('two versions are compared by their label, or as text', async ({ page }) => {
  await page.goto(`diff?${new URLSearchParams({ query: QUERY })}`);
  await baselineMenu(page).click();
  await page.getByRole('button', { name: 'Two values of a label' }).click();
  await page.getByRole('option', { name: 'version' }).click();
  await page.getByRole('option', { name: '2.3.1' }).click();
  const byLabel = asked(page, 'compare', (body) => JSON.stringify(body).includes('version'));
  await page.getByRole('option', { name: '2.4.0' }).click();
  const { left, right } = (await byLabel) as unknown as Sides;
  expect([left.labelSelector, right.labelSelector]).toEqual([
    '{service_name="checkout", version="2.3.1"}',
    '{service_name="checkout", version="2.4.0"}',
  ]);
  expect(left.start).toBe(right.start);

  await page.getByRole('button', { name: 'Edit as text' }).click();
  await page.getByRole('textbox', { name: 'Query' }).fill('{service="checkout", offset=1d} vs checkout');
  const asText = asked(page, 'compare', (body) => !JSON.stringify(body).includes('version'));
  await page.getByRole('button', { name: 'Apply', exact: true }).click();
  const sides = (await asText) as unknown as Sides;
  expect(sides.right.start - sides.left.start).toBe(24 * HOUR);
});

test('functions are sorted out by how they changed', async ({ page }) => {
  await page.goto(`diff?${new URLSearchParams({ query: QUERY, against: '1d' })}`);
  const rows = page.locator('.functions tbody tr');
  await expect(rows.first()).toContainText('applyDiscounts');
  await page.getByLabel('Which functions').selectOption('Grew');
  await expect(rows.filter({ hasText: 'within noise' })).toHaveCount(0);
  await expect(page.locator('.changes .slower')).toHaveText([/^shop\/price\.applyDiscounts/]);
  // The shares of the other functions fell, but their cost did not.
  await page.getByLabel('Which functions').selectOption('Shrank');
  await expect(rows).toHaveCount(0);
  const version = (name: string) => `${CPU}{service_name="checkout", version="${name}"}`;
  const rollback = { leftQuery: version('2.4.0'), query: version('2.3.1'), against: 'same', only: 'shrank' };
  await page.goto(`diff?${new URLSearchParams(rollback)}`);
  await expect(page.locator('.changes .faster')).toHaveText([/^shop\/price\.applyDiscounts.*−[\d.]+$/]);
});

test('the earlier side is the baseline, also if it is written second', async ({ page }) => {
  await page.goto(`?${new URLSearchParams({ query: '{service="checkout"} vs {service="checkout", offset=1d}' })}`);
  await expect(page.locator('.changes .slower')).toHaveText([/^shop\/price\.applyDiscounts/]);
  await expect(page.getByRole('button', { name: 'Time range: Last 1h' })).toBeVisible();
});

test('zoom and search hold for both sides of a comparison', async ({ page }) => {
  await page.goto(`diff?${new URLSearchParams({ query: QUERY, against: '1d' })}`);
  await baselineMenu(page).click();
  await page.getByRole('button', { name: 'Side by side' }).click();
  const graphs = page.getByRole('application');
  await expect(graphs).toHaveCount(2);
  await page.getByLabel('Search functions').fill('applyDiscounts');
  await expect(page.locator('.found')).toContainText(/% \| .* %/);
  await graphs.first().focus();
  await graphs.first().press('ArrowDown');
  await graphs.first().press('Enter');
  await expect(page.locator('.crumbs')).toContainText([/main\.main/, /main\.main/]);
});

async function drag(page: Page, handle: Locator, by: number) {
  // A response can move or replace the handle.
  await expect(handle).toBeVisible();
  await loaded(page);
  const box = await handle.boundingBox();
  if (!box) throw new Error('the handle is not visible');
  const x = box.x + box.width / 2;
  const y = box.y + box.height / 2;
  await page.mouse.move(x, y);
  await page.mouse.down();
  await page.mouse.move(x + by, y, { steps: 4 });
  await page.mouse.up();
}

test('each side is dragged in the timeline that both share', async ({ page }) => {
  const first = asked(page, 'compare');
  await page.goto(`diff?${new URLSearchParams({ query: QUERY })}`);
  const before = (await first) as unknown as Sides;
  const timeline = page.getByRole('region', { name: 'Timeline', exact: true });
  const times = ({ left, right }: Sides) => [left.start, left.end, right.start, right.end].join();
  const other = (sides: Sides) => (body: Record<string, unknown>) => times(body as unknown as Sides) !== times(sides);
  const whole = asked(page, 'compare', other(before));
  await drag(page, timeline.getByRole('button', { name: /^Before: / }), -150);
  const moved = (await whole) as unknown as Sides;
  expect(moved.left.start).toBeLessThan(before.left.start);
  expect([moved.right.start, moved.right.end]).toEqual([before.right.start, before.right.end]);
  const end = asked(page, 'compare', other(moved));
  await drag(page, timeline.locator('.brush.right .start'), 60);
  const narrowed = (await end) as unknown as Sides;
  expect(narrowed.right.start).toBeGreaterThan(before.right.start);
  expect(narrowed.right.end).toBe(before.right.end);
  expect([narrowed.left.start, narrowed.left.end]).toEqual([moved.left.start, moved.left.end]);
});

test('each side can have filters of its own', async ({ page }) => {
  await page.goto(`compare?${new URLSearchParams({ query: QUERY, against: '1d' })}`);
  await baselineMenu(page).click();
  await page.getByRole('button', { name: 'Edit the sides' }).click();
  await page.getByLabel('Filter each side').check();
  const baseline = page.getByRole('region', { name: 'Before', exact: true });
  await baseline.getByRole('button', { name: 'Add filter' }).click();
  await page.getByRole('option', { name: 'region' }).click();
  const question = asked(page, 'SelectMergeStacktraces', (body) => String(body.labelSelector).includes('region'));
  await page.getByRole('option', { name: 'eu-west' }).click();
  await question;
  await expect(page.getByRole('region', { name: 'After', exact: true }).locator('.chip')).toHaveCount(0);
  await page.getByLabel('Filter each side').uncheck();
  await expect(page.locator('.chip')).toHaveCount(0);
});

test('stacks that were hidden elsewhere are named, and can be shown again', async ({ page }) => {
  await page.goto(`explore?${new URLSearchParams({ query: QUERY, hide: 'runtime.gcDrain' })}`);
  const filtered = asked(page, 'compare');
  await page.getByRole('navigation', { name: 'Tabs' }).getByRole('link', { name: 'Compare' }).click();
  expect(JSON.stringify(await filtered)).toContain('runtime.gcDrain');
  const whole = asked(page, 'compare', (body) => !JSON.stringify(body).includes('runtime.gcDrain'));
  await page.getByRole('button', { name: 'Remove the filter runtime.gcDrain' }).click();
  await whole;
});
