/** The requests of the pages. The benchmark replays the recording that this file keeps up to date. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { attention } from './attention';
import { test as base, expect, loaded, sharedServer, WIDE_LIMITS } from './fixtures';
import { HOUR, MINUTE, pointAt, query } from './scenes';
import { ROOT, type Server, start } from './server';
import { FUNCTION, fill, GO_APP, NOW, RECORDED_NOW, SERVICE, SPAN_ID, TRACE_ID, TRACED_APP } from './traffic-fleet';
import { type Call, record, Traffic } from './traffic-recorder';

const RECORDING = join(ROOT, 'tests/bench/pages.json');
const OUTDATED = 'tests/bench/pages.json is outdated: run this test with UPDATE_PAGES=1';
/** The window of the pages whose name starts with `wide`. It has room for the advice beside the graph. */
const WIDE_WINDOW = { width: 1920, height: 1080 };

const HEAP = 'memory:inuse_space:bytes:space:bytes';
const EXPLORE = `explore?query=${query(SERVICE)}`;
const ONE_ZONE = `process_cpu:cpu:nanoseconds:cpu:nanoseconds{service_name="${SERVICE}",zone="eu-central-1a"}`;
const YESTERDAY = 'from=today-1d&until=today';

const PAGES = {
  'first page, 1 h': '?from=now-1h',
  'first page, 24 h': '?from=now-24h',
  'first page, 30 d': '?from=now-30d',
  'first page of one zone, 30 d': '?from=now-30d&filter={zone="eu-central-1a"}',
  'Costs page, 1 h': '?costs=function&from=now-1h',
  'Costs page, exactly 1 h': '?costs=function&from=now-1h&exact=true',
  'Costs page, 30 d': '?costs=function&from=now-30d',
  'Costs page, 30 full days': '?costs=function&from=today-30d&until=today',
  'service page, 1 h': `${EXPLORE}&from=now-1h`,
  'service page, full day': `${EXPLORE}&${YESTERDAY}`,
  'service page of one zone, full day': `explore?query=${encodeURIComponent(ONE_ZONE)}&${YESTERDAY}`,
  'service page, 24 h': `${EXPLORE}&from=now-24h`,
  'service page, 7 d': `${EXPLORE}&from=now-7d`,
  'wide service page, full day': `${EXPLORE}&${YESTERDAY}`,
  'wide service page, 7 d': `${EXPLORE}&from=now-7d`,
  'Go service page, 7 d': `explore?query=${query(GO_APP)}&from=now-7d`,
  'wide Go service page, 7 d': `explore?query=${query(GO_APP)}&from=now-7d`,
  'memory page, 7 d': `explore?query=${query(GO_APP, '', HEAP)}&from=now-7d`,
  'function page, 7 d': `${EXPLORE}&from=now-7d&fn=${FUNCTION}`,
  'function page, 30 d': `${EXPLORE}&from=now-30d&fn=${FUNCTION}`,
  'Compare page, 7 d against the 7 d before': `diff?query=${query(GO_APP)}&from=now-7d`,
  'Compare page of two versions, full day': `diff?query=${query(TRACED_APP)}&${YESTERDAY}&against=auto`,
  'Endpoints page, full day': `request?query=${query(TRACED_APP)}&${YESTERDAY}`,
  'span page, full day': `request?id=${SPAN_ID}&${YESTERDAY}`,
  'trace page, full day': `request?id=${TRACE_ID}&${YESTERDAY}`,
};

const test = base.extend<object, { server: Server }>({ server: sharedServer(WIDE_LIMITS, fill) });
test.beforeEach(({ context }) => context.clock.setFixedTime(NOW * 1000));

function writeRecording(pages: ReadonlyMap<string, Call[]>) {
  const lines = (calls: Call[]) => calls.map((call) => JSON.stringify(call)).join(',\n    ');
  const entries = [...pages].map(([name, calls]) => `  "${name}": [\n    ${lines(calls)}\n  ]`);
  writeFileSync(RECORDING, `{"nowMS": ${RECORDED_NOW * 1000}, "pages": {\n${entries.join(',\n')}\n}}\n`);
}

/** Leaves out the order and `after`, which depend on whether a script or an answer comes first. */
const comparable = (calls: readonly Call[] = []) => calls.map(({ after: _, ...call }) => JSON.stringify(call)).sort();

test('the benchmark has the requests of the pages, and no page repeats one', async ({ context }) => {
  test.slow();
  const pages = new Map<string, Call[]>();
  for (const [name, address] of Object.entries(PAGES)) {
    const page = await context.newPage();
    if (name.startsWith('wide')) await page.setViewportSize(WIDE_WINDOW);
    pages.set(name, await test.step(name, () => record(page, address)));
  }
  if (process.env.UPDATE_PAGES) writeRecording(pages);
  const recorded: Record<string, Call[]> = JSON.parse(readFileSync(RECORDING, 'utf8')).pages;
  expect(Object.keys(recorded), OUTDATED).toEqual([...pages.keys()]);
  for (const [name, calls] of pages) {
    const requests = calls.map(({ path, body, parameters }) => JSON.stringify([path, body, parameters]));
    expect.soft(requests, name).toEqual([...new Set(requests)]);
    expect.soft(comparable(calls), `${name}: ${OUTDATED}`).toEqual(comparable(recorded[name]));
  }
});

test('side panels wait for the graph, and only the outliers of a day need single profiles', async ({ page }) => {
  const traffic = new Traffic(page);
  const graph = new Promise<() => Promise<void>>((held) => {
    page.route('**/SelectMergeStacktraces', (route) => held(() => route.continue()));
  });
  await page.goto(PAGES['first page, 24 h']);
  await page.getByRole('button', { name: 'Look for waste in this selection' }).click();
  await expect(attention(page)).toContainText('No well-known waste');
  await traffic.settled();
  traffic.sent.length = 0;
  await page.locator('.service', { hasText: SERVICE }).locator('.service-main').click();
  const release = await graph;
  await expect(page.locator('.timeline canvas')).toBeVisible();
  await traffic.settled(() => 1);
  const matching = (pattern: RegExp) => traffic.sent.filter((line) => pattern.test(line));
  expect(matching(/advice|costs/)).toEqual([]);
  expect(matching(/SelectQuantities/)).toHaveLength(1);

  await release();
  await expect(page.getByRole('application')).toBeVisible();
  await traffic.settled();
  expect(matching(/advice/)).toEqual([]);
  expect(matching(/SelectQuantities/)).toHaveLength(2);
  await page.getByRole('link', { name: 'Functions' }).click();
  await expect(page.locator('tbody tr', { hasText: FUNCTION })).toBeVisible();
  await traffic.settled();
  expect(matching(/advice/)).toHaveLength(1);
  expect(matching(/exemplars|"pod"/)).toHaveLength(1);
  expect(traffic.sent).toEqual([...new Set(traffic.sent)]);
});

test('the first page of a large fleet shows the stored advice, unless it has a filter', async ({ page }) => {
  const item = { service: SERVICE, rule: 'logging', title: 'Logs heavily', cost: 1, share: 0.5, link: `/${EXPLORE}` };
  const gaps = { notJudged: [], skipped: [], withUnknownCode: [] };
  const advice = {
    advice: [item],
    matched: 1,
    services: 101,
    judged: 101,
    ...gaps,
    fromMs: (NOW - HOUR) * 1000,
    untilMs: NOW * 1000,
  };
  await page.route('**/api/v1/regressions/current', (route) =>
    route.fulfill({ json: { enabled: true, evaluatedAtMs: NOW * 1000, regressions: [], advice } }),
  );
  const traffic = new Traffic(page);
  const card = attention(page);
  await page.goto(PAGES['first page, 24 h']);
  await expect(card).toContainText(/Waste is that of .*Logs heavily/);
  await loaded(page);
  await traffic.settled();
  expect(traffic.sent.filter((line) => line.includes('api/v1/advice'))).toEqual([]);

  await page.goto(PAGES['first page of one zone, 30 d']);
  await expect(card.getByRole('button', { name: 'Look for waste in this selection' })).toBeVisible();
  await loaded(page);
  await expect(card.getByRole('link')).toHaveCount(0);
});

test('a month of one pod gets the kinds of its code with the graph', async ({ page }) => {
  const calls = await record(page, `explore?query=${query(SERVICE, 'pod="a"')}&from=now-30d`);
  const sent = calls.map((call) => JSON.stringify(call));
  expect(sent.filter((line) => line.includes('"origins":true'))).toHaveLength(1);
  expect(sent.filter((line) => line.includes('api/v1/costs'))).toEqual([]);
});

test('a click on the timeline asks for the exemplar of one step', async ({ page }) => {
  await page.goto(PAGES['service page, 24 h']);
  await pointAt(page, 0.5);
  const lengths: number[] = [];
  page.on('request', (request) => {
    if (!request.url().endsWith('/SelectQuantities')) return;
    const body = request.postDataJSON();
    if (body.exemplars) lengths.push(Number(body.end) - Number(body.start));
  });
  await page.mouse.down();
  await page.mouse.up();
  await expect.poll(() => lengths.length).toBeGreaterThanOrEqual(2);
  const [step, around] = lengths;
  expect(step).toBe(10 * MINUTE * 1000);
  expect(around).toBeLessThan(2 * HOUR * 1000);
  await expect(page.locator('.sum h2')).toHaveText('1 min');
  await expect(page.locator('.marked')).toHaveCount(1);
});

test('the daily points of a function say that they exceed the range, and if they are estimated', async ({ page }) => {
  const card = page.locator('.timeline-card');
  await page.goto(PAGES['function page, 30 d']);
  await expect(card).toContainText('beyond the range');
  await expect(card).not.toContainText('Estimated');
  // Summaries need compacted hours, which this server does not have yet.
  await page.route('**/SelectQuantities', async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: { ...(await response.json()), isEstimate: true } });
  });
  await page.reload();
  await expect(card).toContainText('Estimated from summaries');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

test('the Costs page groups by a label from its list', async ({ page }) => {
  await page.goto(PAGES['Costs page, 1 h']);
  await page.getByRole('button', { name: 'By label: none' }).click();
  await page.getByRole('option', { name: 'zone' }).click();
  await expect(page.locator('.answer-data').first()).toContainText('eu-central-1a');
  await page.getByRole('button', { name: 'By label: zone' }).click();
  await expect(page.getByRole('option', { name: 'zone' })).toHaveAttribute('aria-selected', 'true');
});

test('a range of the maximum length has the kinds of its code', async ({ browser }) => {
  const server = await start(['-querier.max-query-length=30d'], WIDE_LIMITS);
  await fill(server.url);
  const page = await browser.newPage();
  await page.clock.setFixedTime(NOW * 1000);
  const kinds = page.waitForResponse((response) => response.url().includes('api/v1/costs') && response.ok());
  await page.goto(`${server.url}${EXPLORE}&from=now-30d`);
  expect(await (await kinds).json()).toMatchObject({ rows: [{ name: FUNCTION }] });
  await page.close();
  await server.stop();
});
