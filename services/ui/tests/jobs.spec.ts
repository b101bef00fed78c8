/** The jobs of a user, each from the first page and with its number of clicks, on one small fleet of Go services. */

import type { Locator, Page } from '@playwright/test';
import { expectReadable } from './appearance';
import { test as base, expect, loaded, sharedServer, WIDE_LIMITS } from './fixtures';
import { type Sample, sendGo } from './go-profiles';
import { address, cells, every, HOUR, MINUTE, query, send, times } from './scenes';
import type { Server } from './server';

/** In seconds. The clock of the browser stands here. */
const END = Math.floor(Date.now() / 1000 / (2 * MINUTE)) * 2 * MINUTE;
const TRACED = END - 3 * HOUR;
const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';
const SPAN = '00f067aa0ba902b7';
const REPOSITORY = 'https://github.com/acme/shop';
const SERVE = 'net/http.(*conn).serve;main.handle:20';

/** The cores of one pod of checkout. Version 2 adds `validateCart`. */
const CHECKOUT: readonly Sample[] = [
  [`${SERVE};main.loadCart:31;encoding/json.Unmarshal`, 0.5],
  [`${SERVE};main.price:55`, 0.3],
  [`${SERVE};main.render:70;github.com/klauspost/compress/gzip.(*Writer).Write`, 0.1],
  ['runtime.gcBgMarkWorker;runtime.gcDrain', 0.1],
];
const VALIDATION: readonly Sample[] = [
  [`${SERVE};main.validateCart:42`, 0.15],
  [`${SERVE};main.validateCart:47`, 0.05],
];

async function fleet(url: string) {
  for (let from = END - 2 * HOUR; from < END; from += 2 * MINUTE) {
    const deployed = from >= END - 30 * MINUTE;
    const version = deployed ? 2 : 1;
    const cores = deployed ? [...CHECKOUT, ...VALIDATION] : CHECKOUT;
    const samples = cores.map(([stack, value]): Sample => [stack, value * 2 * MINUTE]);
    const labels = `version=${version},service_repository=${REPOSITORY},service_git_ref=v${version}`;
    await Promise.all(
      times(4, (i) => sendGo(url, `checkout{${labels},pod=v${version}-${i}}`, from, 2 * MINUTE, samples)),
    );
  }
  // Three pods of one core, of which the last needs 0.3 more. Its heap of 200 MiB grows by 5 MiB a minute.
  const search = (i: number) =>
    `main.rank 9000\nmain.parse;encoding/json.Unmarshal 3000${i === 2 ? '\nmain.reindex 3600' : ''}`;
  const heap = (minute: number) => `main.load ${200 * 2 ** 20}\nmain.rank;main.remember ${5 * minute * 2 ** 20}`;
  await send(
    { url },
    times(3, (i) => every(2 * MINUTE, END - HOUR, HOUR, `search.cpu{pod=s${i}}`, search(i))),
    times(60, (i) => every(MINUTE, END - HOUR + i * MINUTE, MINUTE, 'search.inuse_space{pod=s2}', heap(i))),
  );
  // Ten usual requests take 30 ms in `loadCart`. One more also takes 100 ms in `checkFraud`, and 20 ms in another service.
  const span = (id: string, trace: string, name = 'POST /pay') => ({ span_id: id, trace_id: trace, span_name: name });
  const load = `${SERVE};main.loadCart:31`;
  await sendGo(
    url,
    'api{pod=a}',
    TRACED,
    15,
    times(10, (i): Sample[] => [[load, 0.03, span(`${'1'.repeat(15)}${i}`, `${'2'.repeat(31)}${i}`)]]),
  );
  await sendGo(url, 'api{pod=b,otel.scope.name=go,process.runtime.name=go}', TRACED + 15, 15, [
    [load, 0.03, span(SPAN, TRACE)],
    [`${SERVE};main.checkFraud:90`, 0.1, span(SPAN, TRACE)],
    ['runtime.gcBgMarkWorker', 5],
  ]);
  await sendGo(url, 'bank{pod=c}', TRACED + 15, 15, [
    [`${SERVE};main.book:12`, 0.02, span('3'.repeat(16), TRACE, '<b>book</b>')],
  ]);
}

/** A stored finding would change the pages, and only a slow run lasts until the first evaluation. */
const CONFIGURATION = `${WIDE_LIMITS}
  price_core_month: 30
  price_gib_month: 4
  price_currency: EUR
regressions:
  enabled: false
`;

const test = base.extend<{ clicks: () => Promise<number> }, { server: Server }>({
  server: sharedServer(CONFIGURATION, fleet),
  context: async ({ context }, use) => {
    await context.clock.setFixedTime(END * 1000);
    await use(context);
  },
  // The clicks of the pointer since the page was loaded.
  clicks: async ({ page }, use) => {
    await page.addInitScript(() => {
      let count = 0;
      document.addEventListener('pointerdown', () => {
        count += 1;
        document.documentElement.dataset.clicks = String(count);
      });
    });
    await use(async () => Number((await page.locator('html').getAttribute('data-clicks')) ?? 0));
  },
});

const link = (within: Page | Locator, name: string | RegExp) => within.getByRole('link', { name, exact: true });
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const service = (page: Page, name: string) => page.locator('.service', { has: link(page, name) });
const functions = (page: Page) => page.locator('.graph-panel tbody tr');

test('the most expensive library and its main caller take three clicks, and have a price', async ({ page, clicks }) => {
  const rows = page.locator('.fleet tbody tr');
  await page.goto('');
  await link(page, 'Costs').click();
  // Checkout has 4 cores, and 0.8 more for half of the hour. Search has 3.3.
  await expect(page.locator('.totals')).toHaveText('7.7 cores in all services · 231 EUR/mo');
  await press(page, 'Libraries');
  await expect(rows.filter({ hasNotText: 'own code' }).first()).toHaveText(
    /^encoding\/jsonstandard library2\.75 35\.7 %8[23] EUR\/mo/,
  );
  await link(page, 'encoding/json').click();
  await expect(rows).toHaveText([/^checkout2\.00 26 %60 EUR\/mo/, /^search0\.75 /]);
  expect(await clicks()).toBe(3);
  await page.goto('?costs=service&show=inuse_space');
  // 200 MiB, and a mean of 147.5 MiB of the leak.
  await expect(rows).toHaveText([/^search34[78] 100 %1\.36 EUR\/mo$/]);
  await expect(page.locator('.fleet')).toContainText('means over the same time');
  await page.goto(address('', END - 6 * HOUR, 6 * HOUR));
  // The first data is three hours old. Checkout ran for two of them, and search for one. Memory is that of the last minute.
  await expect(page.locator('.totals')).toHaveText('4 services · 3.9 cores CPU time · 495 MiB Live heap');
  await expect(service(page, 'checkout').locator('.service-rate')).toHaveText('2.8');
  await expect(service(page, 'search').locator('.service-rate')).toHaveText('1.1');
});

test('what a deploy made slower takes one click', async ({ page, clicks }) => {
  await page.goto('');
  await link(service(page, 'checkout'), '1 → 2').click();
  await expect(page.locator('.verdict')).toHaveText(
    '+20 %4.0 cores → 4.8 cores in total, 4 instances1.0 cores → 1.2 cores per instance1 function slower, 0 faster: main.validateCart +0.2 cores',
  );
  expect(await clicks()).toBe(1);
  await page.goto(`explore?${new URLSearchParams({ query: query('checkout') })}`);
  await link(page, '1 → 2: before and after').click();
  await expect(page.locator('.verdict h2')).toHaveText('+20 %');
});

test('the link of an alert shows the line without a click', async ({ page, request }) => {
  const analysis = await request.get(address('api/v1/regressions', END - HOUR, HOUR, { query: 'checkout' }));
  await page.goto((await analysis.json()).regressions[0].link);
  const lines = page.getByRole('region', { name: 'Lines' });
  await expect(lines.locator('tbody tr')).toHaveText(['4275 %75 %', '4725 %25 %']);
  await expect(link(lines, '42')).toHaveAttribute('href', `${REPOSITORY}/blob/v2/main.go#L42`);
});

test('a hot pod is marked, and its cause takes two clicks', async ({ page, clicks }) => {
  await page.goto('');
  await link(page, 'search').click();
  await expect(page.locator('.glance')).toHaveText('+30 % pod s2');
  await link(page, 'pod s2').click();
  await expect(page.locator('.verdict .mean')).toHaveText('main.reindex +0.3 cores');
  expect(await clicks()).toBe(2);
  await page.goto(`label-explorer?${new URLSearchParams({ query: query('search'), group: 'pod' })}`);
  await expect(page.locator('.label-value')).toHaveText(['s2outlier, +30 %', 's0', 's1']);
});

test('the function whose memory grows takes one click', async ({ page, clicks }) => {
  await page.goto('');
  await service(page, 'search').locator('a[href*=inuse_space]').click();
  const growth = page.getByRole('region', { name: 'Growth' }).getByRole('listitem');
  await expect(growth).toHaveText(['main.remember+300 MiB/h', 'the whole process+300 MiB/h']);
  expect(await clicks()).toBe(1);
});

test('own code has its colour, and takes the cost of what it calls', async ({ page }) => {
  const explore = `explore?${new URLSearchParams({ query: query('checkout', 'version="1"'), view: 'both' })}`;
  await page.goto(explore);
  const kinds = page.getByRole('list', { name: 'Kinds of code' }).getByRole('listitem');
  await expect(kinds).toHaveText([
    'Self:',
    'standard library 50 %',
    'own code 30 %',
    'dependency 10 %',
    'runtime 10 %',
  ]);
  await expect(functions(page).first().getByTitle('standard library')).toBeVisible();
  // The second level is `serve` for nine tenths, and the third is `handle`.
  const pixel = (level: number) =>
    page.getByRole('application').evaluate(
      (canvas: HTMLCanvasElement, y) => {
        const [red = 0, green = 0, blue = 0] = canvas.getContext('2d')?.getImageData(2, y, 1, 1).data ?? [];
        return blue > red && red > green ? 'violet' : green > red && red > blue ? 'green' : 'other';
      },
      level * 20 + 2,
    );
  await expect.poll(async () => [await pixel(1), await pixel(2)]).toEqual(['green', 'violet']);
  await page.getByLabel('Only own code').check();
  await expect(functions(page)).toHaveText([
    /^main\.loadCart2\.0 50 %/,
    /^main\.price1\.2 30 %/,
    /^main\.render0\.4 10 %/,
    /^outside own code0\.4 10 %/,
    /^main\.handle0\.0 0 %3\.6 90 %/,
  ]);
  await expect.poll(() => pixel(1)).toBe('violet');

  // The server sends no origins with the graph if their symbols do not fit into its memory.
  await page.route('**/SelectMergeStacktraces', (route) =>
    route.continue({ postData: { ...route.request().postDataJSON(), origins: false } }),
  );

  // A refresh does not ask again for functions whose kind is unknown.
  let questions = 0;
  await page.route('**/api/v1/costs?*', (route) => {
    questions += 1;
    return route.fulfill({ json: { rows: [] } });
  });
  await Promise.all([page.waitForResponse('**/api/v1/costs?*'), page.reload()]);
  await loaded(page);
  await page.clock.setFixedTime((END + 1) * 1000);
  const refreshed = page.waitForResponse('**/SelectMergeStacktraces');
  await page.getByRole('button', { name: /^Refresh/ }).click();
  await refreshed;
  await loaded(page);
  expect(questions).toBe(1);

  // The graph does not depend on the kinds.
  await page.route('**/api/v1/costs?*', (route) => route.fulfill({ body: 'no JSON' }));
  await page.reload();
  await expect(page.getByText('The kinds of code are not available')).toBeVisible();
  await expect(functions(page).first()).toContainText('encoding/json.Unmarshal');
  await expect(page.getByRole('application')).toBeVisible();
});

test('the hottest function of a trace takes one click, and its difference from usual spans one more', async ({
  page,
  clicks,
}) => {
  const request = page.getByRole('region', { name: 'Request' });
  await page.goto('');
  await page.getByLabel('Search services').click();
  await page.keyboard.insertText(TRACE);
  const kinds = page.waitForRequest('**/api/v1/costs?*');
  await page.keyboard.press('Enter');
  expect(new URL((await kinds).url()).searchParams.get('query')).toContain('{service_name=~"api|bank"}');
  await expect(functions(page).first()).toHaveText(/^main\.checkFraud100 66\.7 %/);
  expect(await clicks()).toBe(1);
  await expect(request.locator('.amounts button')).toHaveText(['150 ms CPU time']);
  await expect(request.locator('tbody tr')).toHaveText([/^POST \/pay130apib/, /^<b>book<\/b>20bankc/]);
  await expect(request).toContainText('4.33× a usual POST /pay 130 ms against 30 ms, the mean of 10 other spans');
  await press(page, 'Against usual');
  await expect(functions(page).first()).toContainText('main.checkFraud');
  expect(await cells(functions(page).first())).toMatchObject({ Difference: '+100 ms', Usual: '0 ms' });
  await expect(functions(page).filter({ hasText: 'main.handle' })).toContainText('30130+100');
  await expect(functions(page).filter({ hasText: 'loadCart' })).toContainText('3030±0');
  await page.goto(`${page.url()}&hide=main.checkFraud`);
  await expect(request).toContainText('1× a usual POST /pay 30 ms against 30 ms');
  await expect(functions(page).filter({ hasText: 'checkFraud' })).toHaveCount(0);

  // Samples outside of spans are not a span, even if they cost most.
  await page.route('**/api/v1/spans?id=*', async (route) => {
    const json = await (await route.fetch()).json();
    json.rows.unshift({ ...json.rows[0], spanId: undefined, value: 1e9 });
    await route.fulfill({ json });
  });
  // The address has the time of the request now, so it works on any later day.
  await page.clock.setFixedTime((END + 72 * HOUR) * 1000);
  await page.reload();
  await expect(request.getByRole('heading')).toHaveText('Trace with 2 spans');
  await expect(request.locator('tbody tr').first()).toContainText('outside of spans');
  await expect(request).toContainText('a usual POST /pay');
});

test('a change of tabs keeps the filter of a span or a trace', async ({ page }) => {
  for (const [kind, id] of Object.entries({ span: SPAN, trace: TRACE })) {
    await page.goto(address('explore', TRACED, MINUTE, { query: query('api'), [kind]: id }));
    for (const tab of ['Labels', 'Compare', 'Endpoints', 'Functions']) {
      await link(page, tab).click();
      await expect(link(page, tab)).toHaveAttribute('aria-current', 'page');
      await loaded(page);
    }
    await expect(page.getByRole('button', { name: `Remove the ${kind} ${id}` })).toBeVisible();
    await expect(page.locator('.functions tbody tr').first()).toContainText('main.checkFraud');
  }
});

test('an endpoint lists its most expensive spans, and each has its pod and time', async ({ page }) => {
  await page.goto(address('explore', TRACED, MINUTE, { query: query('api') }));
  await link(page, 'Endpoints').click();
  await expect(page.locator('.totals')).toHaveText(['1 endpoint', 'The most expensive of 11 spans']);
  const rows = page.getByRole('region', { name: 'Spans' }).locator('tbody tr');
  expect(await cells(rows.first())).toMatchObject({ 'CPU time': '130 ms', 'Against usual': '4.33×', Instance: 'b' });
  expect(await cells(rows.first())).toHaveProperty('Profile start');
  await rows.first().getByRole('link').click();
  const span = page.url();
  const time = new Date((TRACED + 15) * 1000).toISOString().slice(0, 19).replace('T', ' ');
  await expectReadable(page, 'request', async () => {
    await page.goto(span);
    await expect(page.locator('.request-title')).toContainText(`POST /payapiin the profile of ${time} UTCpod b`);
    await expect(functions(page).first()).toHaveText(/^main\.checkFraud100 76\.9 %/);
  });
  await press(page, 'Tracing system');
  await page.getByLabel('Address in your tracing system').fill('https://tempo.test/{trace}?span={span}');
  await expect(link(page, 'Open in the tracing system')).toHaveAttribute(
    'href',
    `https://tempo.test/${TRACE}?span=${SPAN}`,
  );
  // The only span of its name has no usual one.
  await page.goto(`request?id=${'3'.repeat(16)}&against=usual`);
  await expect(page.locator('.request-title')).toContainText('bank');
  await loaded(page);
  await expect(functions(page).first()).toContainText('main.book20 ');
});

test('the field takes a profile id, and says when an id has no samples', async ({ page, request }) => {
  const spans = await request.get(address('api/v1/spans', TRACED, MINUTE, { id: SPAN }));
  await page.goto('request?from=now-7d');
  for (const [id, text] of [
    [(await spans.json()).rows[0].profileId, '5.13 s CPU time'],
    ['f'.repeat(16), 'No samples have this id'],
  ]) {
    await page.getByLabel('Trace, span or profile id').fill(id);
    await press(page, 'Open');
    await expect(page.locator('main')).toContainText(text);
    await loaded(page);
  }
  // The time of the first request has not replaced the range.
  await expect(link(page, 'Services')).toHaveAttribute('href', '/?from=now-7d');
});

test('every page warns of a partial answer, and an id is then not said to have no samples', async ({ page }) => {
  await page.route(/\/(spans|costs)\?|SelectQuantities/, async (route) => {
    const headers = { 'X-Flamestore-Partial': 'true', 'X-Flamestore-Missing': 'ingester-1' };
    await route.fulfill({ response: await route.fetch(), headers });
  });
  const warning = page.getByRole('alert');
  for (const path of ['', '?costs=service', `request?id=${'f'.repeat(16)}`]) {
    await page.goto(path);
    await expect(warning).toHaveText(/incomplete\. Missing: ingester-1\.$/);
  }
  await expect(page.locator('.empty h2')).toHaveText('The id is not in the profiles that could be read');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await press(page, 'Try again');
  await expect(warning).toHaveCount(0);
});
