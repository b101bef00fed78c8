/** On the real recordings of the demo, each incident is one row of the first page, with one size, its line and its remedy. */

import type { APIRequestContext, Page } from '@playwright/test';
import { DEMO_LENGTH } from '../web/demo/fleet';
import { attention, openDemo } from './attention';
import { expect, loaded, demoTest as test } from './fixtures';
import { pointAt } from './scenes';
import { shell } from './server';

const INCIDENTS = [
  { topic: 'Slower', service: 'demo-catalog', cause: 'main.slugOf', file: 'catalog.go', code: /regexp\.MustCompile/ },
  { topic: 'Slower', service: 'demo-storefront', cause: 'load_stock', file: 'storefront.py', code: /execute|scalar/ },
  { topic: 'Leak', service: 'demo-sessions', cause: 'main.rememberVisit', file: 'visits.go', code: /make\(|append\(/ },
  { topic: 'Lock', service: 'demo-checkout', cause: 'main.(*journal).append', file: 'orders.go', code: /Unlock|^}$/ },
  { topic: 'Waiting', service: 'demo-shipping', cause: 'main.quoteShipping', file: 'orders.go', code: /\.(Get|Do)\(/ },
];

interface Finding {
  kind: string;
  profileType: string;
  headline: string;
  parts?: string;
  remedy?: string;
  isNotice?: boolean;
  size: { text: string };
  source: { line: number };
}

async function findingOf(request: APIRequestContext, service: string, end: number): Promise<Finding> {
  const answer = await request.get('api/v1/regressions', {
    params: { query: service, from: end - DEMO_LENGTH, until: end },
  });
  const { regressions, lockRegressions = [], notices = [] } = await answer.json();
  return [...regressions, ...lockRegressions, ...notices][0];
}

async function askAgentTool(request: APIRequestContext, service: string, end: number): Promise<string> {
  const params = { name: 'regressions', arguments: { service, from: String(end - DEMO_LENGTH), until: String(end) } };
  const answer = await request.post('mcp', {
    headers: { Accept: 'application/json, text/event-stream' },
    data: { jsonrpc: '2.0', id: 1, method: 'tools/call', params },
  });
  return (await answer.json()).result.content[0].text;
}

const openPage = (page: Page, name: string) => page.getByRole('link', { name, exact: true }).click();
const firstChange = (page: Page) => page.locator('.changes tbody .function-name').first();

for (const { topic, service, cause, file, code } of INCIDENTS) {
  test(`${service} has one size on each page, in flamectl and for agents`, async ({ page, request, server, end }) => {
    const found = await findingOf(request, service, end);
    const { kind, headline, size, parts, remedy, source, profileType, isNotice } = found;
    const [figure = ''] = /[\d.]+ \S+/.exec(size.text) ?? [];
    expect(figure).toMatch(/^\d/);
    expect(headline).toContain(figure);

    await openDemo(page);
    const row = attention(page).getByRole('link', { name: new RegExp(`^${topic} ${service} `) });
    await expect(row.locator('.headline')).toHaveText(headline);
    await expect(row.locator('.cause')).toContainText(cause);
    await expect(row.locator('.topic')).toHaveClass(isNotice ? /quiet/ : /grew/);
    await expect(row.locator('.note')).toHaveText(isNotice ? [/^A notice/] : []);
    await expect(attention(page).getByRole('link', { name: new RegExp(`^Waste ${service} `) })).toHaveCount(0);

    await row.click();
    await expect(page.getByRole('heading', { level: 1 })).toHaveText(headline);
    await expect(page.locator('.finding-head .cause')).toContainText(`${file}:${source.line}`);
    await expect(page.locator('.finding-head .remedy')).toHaveText(remedy ? [`What to do: ${remedy}`] : []);
    const marked = page.locator('.source-text [aria-current]');
    await expect(marked.locator('.line-number')).toHaveText(String(source.line));
    await expect(marked.locator('.code')).toHaveText(code);
    await expect(marked).toBeInViewport();
    await expect(page.getByRole('application')).toBeVisible();
    await loaded(page);
    // The figures of a change have a sign or an arrow. Only the headline and its parts may size it outside of Evidence.
    await expect(page.locator('.finding-head .parts')).toHaveText(parts ? [`Of the change: ${parts}.`] : []);
    expect((await page.locator('main').innerText()).replace(/^(.*\t|Of the change: ).*$/gm, '')).not.toMatch(
      /[+−±→] ?\d/,
    );

    await page.goto(`explore?${new URLSearchParams({ query: `${profileType}{service_name="${service}"}` })}`);
    await expect(page.locator('.glance-finding')).toContainText(`${topic}: ${size.text}`);

    if (kind === 'deploy') {
      await openPage(page, 'Compare');
      await expect(page.locator('.finding-size')).toContainText([`Measured at the deploy ${topic}: ${size.text}`]);
      await expect(page.locator('.verdict')).toContainText(/^\+?[\d.]+(\s%|×)over the times that are shown/);
    }

    const command = `flamectl regressions --service ${service} --from ${end - DEMO_LENGTH} --until ${end}`;
    expect(await shell(command, { FLAMESTORE_URL: server.url })).toContain(size.text);
    expect(await askAgentTool(request, service, end)).toContain(size.text);
  });
}

test('well-known waste has its remedy, as a finding and as advice, and leads to its line', async ({ page }) => {
  await openDemo(page);
  const waste = attention(page).getByRole('link', { name: /^Waste demo-search / });
  await expect(waste.locator('.cause')).toContainText('main.slugOf compiles a regular expression');
  const remedy = await waste.locator('.note').innerText();
  const headline = await waste.locator('.headline').innerText();
  await waste.click();
  await expect(page.locator('.waste-head')).toContainText(headline);
  await expect(page.locator('.waste-head')).toContainText(remedy);
  await expect(page.locator('.source-text [aria-current] .code')).toContainText('regexp.MustCompile');
  await page.goBack();
  await attention(page)
    .getByRole('link', { name: /^Slower demo-catalog / })
    .click();
  await expect(page.locator('.finding-head .remedy')).toContainText(remedy);
  await expect(page.locator('.crumbs [aria-current]')).toHaveText('main.slugOf');
});

test('the growth of a leaking service has the size of its finding', async ({ page, request, end }) => {
  const { size } = await findingOf(request, 'demo-sessions', end);
  await openDemo(page);
  await page.locator('.service', { hasText: 'demo-sessions' }).locator('a[href*=inuse_space]').click();
  const growth = page.getByRole('region', { name: 'Growth' }).getByRole('listitem');
  await expect(growth.filter({ hasText: 'rememberVisit' }).locator('.numeric')).toHaveText(size.text);
});

test('two clicks lead to the function that waits for a slow downstream call, and the third to its change', async ({
  page,
}) => {
  await page.goto('');
  await openPage(page, 'demo-shipping');
  await page
    .getByRole('navigation', { name: 'Overview' })
    .getByRole('link', { name: /^Block/ })
    .click();
  const own = page.getByRole('region', { name: 'Own code' }).locator('.function-name');
  await expect(own.first()).toHaveText('main.quoteShipping');
  await openPage(page, 'Compare');
  await expect(firstChange(page)).toHaveText('main.quoteShipping');
  await expect(page.getByRole('checkbox', { name: 'Hide stacks without own code' })).toBeChecked();
  // With the idle goroutines, the total would not even double.
  await expect(page.locator('.verdict h2')).toHaveText(/×$/);
  await expect(page.locator('.changes a[aria-label$="over time"]').first()).toHaveAttribute('href', /stacks=own/);
});

test('a link to the block delay shows the waiting of own code, until the idle threads are asked for', async ({
  page,
}) => {
  await page.goto(`explore?${new URLSearchParams({ query: 'block{service_name="demo-shipping"}' })}`);
  await expect(page.locator('.mean h2')).toHaveText(/ a minute$/);
  await page.getByRole('checkbox', { name: 'Hide stacks without own code' }).uncheck();
  await expect(page.locator('.mean h2')).toHaveText(/ threads$/);
});

test('the demo has a comparison and endpoints, and keeps its findings and an open range', async ({ page }) => {
  await openDemo(page);
  await openPage(page, 'Open all together');
  await openPage(page, 'Endpoints');
  await expect(page.getByRole('link', { name: 'GET /api/products', exact: true })).toHaveCount(6);
  await openPage(page, 'Services');
  await openPage(page, 'demo-catalog');
  await openPage(page, 'Compare');
  await expect(firstChange(page)).toHaveText('main.slugOf');
  await openPage(page, 'Services');
  await expect(page).not.toHaveURL(/until=/i);
  await page.reload();
  await expect(attention(page).locator('.age')).toHaveCount(INCIDENTS.length);
});

test('every browser gets the findings of the demo from the server, and a search removes none', async ({ page }) => {
  const searches: string[] = [];
  page.on('request', (request) => request.url().includes('/regressions?') && searches.push(request.url()));
  const found = attention(page).locator('.age');
  await page.goto('?from=now-5m');
  await expect(found).toHaveCount(INCIDENTS.length);
  await loaded(page);
  expect(searches).toEqual([]);

  await page.getByRole('button', { name: 'Look for regressions' }).click();
  await page.getByRole('option', { name: 'demo-search' }).click();
  await expect(attention(page)).toContainText('has added nothing to the stored findings');
  await expect(found).toHaveCount(INCIDENTS.length);
  await page.getByRole('button', { name: 'Clear these results' }).click();
  await page.reload();
  await expect(found).toHaveCount(INCIDENTS.length);
});

test('the filter of the first page also selects the findings', async ({ page }) => {
  const headlines = attention(page).locator('.attention-row:has(.age) .headline');
  await page.goto(`?${new URLSearchParams({ filter: '{pod=~"demo-(checkout|search)-.*"}' })}`);
  await expect(page.locator('.service')).toHaveCount(2);
  await expect(headlines).toHaveText([/^demo-checkout /]);

  // The version before the deploy has no regression.
  await page.goto(`?${new URLSearchParams({ filter: '{pod=~"demo-catalog-.*", version="1.0"}' })}`);
  await expect(page.locator('.service')).toHaveCount(1);
  await loaded(page);
  await expect(headlines).toHaveCount(0);
});

test('the finding of a lock shows where the lock is taken, and that its end is deferred', async ({ page }) => {
  await openDemo(page);
  await attention(page)
    .getByRole('link', { name: /^Lock / })
    .click();
  for (const code of ['j.mutex.Lock()', 'defer j.mutex.Unlock()'])
    await expect(page.getByRole('cell', { name: code, exact: true })).toBeInViewport({ ratio: 0.9 });
  await expect(page.getByText(/^Line \d+ ends the function, and runs what line \d+ has deferred/)).toBeVisible();
});

test('a profile with several spans is not named after one', async ({ page }) => {
  await page.goto(`explore?${new URLSearchParams({ query: 'cpu{service_name="demo-catalog"}', from: 'now-10m' })}`);
  await pointAt(page, 0.5);
  await page.mouse.down();
  await page.mouse.up();
  await expect(page.locator('.origin')).toContainText(/^Profile of .*pod=demo-catalog-/);
  await expect(page.locator('.origin')).not.toContainText('span_name');
});

test('a shared link to a deploy has the change of flamectl, the finding, and the call', async ({
  page,
  server,
  end,
}) => {
  const of = (version: string) => `cpu{service_name="demo-catalog",version="${version}"}`;
  const range = { from: String(end - DEMO_LENGTH), until: String(end) };
  await page.goto(`diff?${new URLSearchParams({ ...range, leftQuery: of('1.0'), query: of('1.1'), against: 'same' })}`);
  await expect(page.locator('.finding-size')).toContainText('Measured at the deploy Slower:');
  await expect(page.locator('.verdict .mean')).toContainText('main.slugOf → regexp.MustCompile +');
  await expect(page.locator('.changes tbody tr').first()).toContainText(/^main\.slugOf → regexp\.MustCompile/);
  const change = (await page.locator('.verdict h2').innerText()).replace(/\s/, '');
  const command = `flamectl diff '${of('1.0')} vs ${of('1.1')}' --from ${range.from} --until ${range.until}`;
  expect(await shell(command, { FLAMESTORE_URL: server.url })).toContain(change);
});

test('all services but the leaking one fill the range with which the demo opens', async ({ page }) => {
  await openDemo(page);
  await expect(page).toHaveURL(/from=now-40m/);
  await expect(page.locator('.service')).toHaveCount(6);
  await expect(page.locator('.service', { hasText: 'while it ran' })).toHaveText([/^demo-sessions/]);
});
