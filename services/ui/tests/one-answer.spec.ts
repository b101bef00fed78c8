/** The page Compare, flamectl and MCP give the same leading figure and the same reason. */

import type { APIRequestContext, Page } from '@playwright/test';
import { expect } from './fixtures';
import { deployWithCounts } from './request-counts';
import { address, every, HEAP, HOUR, MINUTE, type Profile, query, send, T0, test, times } from './scenes';
import { CPU, type Server, shell } from './server';

const SIDE = 20 * MINUTE;

/** What a reader takes from an answer. */
interface Reading {
  basis: string;
  percent: number;
  conclusion: string;
  /** The title of the rest, if most functions changed alike. */
  reason?: string;
}

interface Scene extends Reading {
  name: string;
  type?: string;
  fill(server: Server, service: string): Promise<void>;
}

/** Ten functions share one core at a load of 1. `main.save` has `save` cores more. */
function work(load: number, save = 0): string {
  return times(10, (i) => `main;${i ? `f${i}` : 'main.save'} ${Math.round(600 * load + (i ? 0 : 6000 * save))}`).join(
    '\n',
  );
}

function pods(service: string, version: number, count: number, from: number, stacks: string): Profile[] {
  return times(count, (i) =>
    every(MINUTE, from, SIDE, `${service}.cpu{version=${version},pod=p${version}-${i}}`, stacks),
  );
}

function deploy(podsAfter: number, after: string): Scene['fill'] {
  return (server, service) =>
    send(server, pods(service, 1, 4, T0, work(1)), pods(service, 2, podsAfter, T0 + SIDE, after));
}

/** One of four pods is replaced each minute. With these minutes, the total would grow by only 5 %. */
function rollOut(server: Server, service: string) {
  const pod = (i: number) => {
    const replaced = SIDE + i * MINUTE;
    return [
      ...every(MINUTE, T0, replaced, `${service}.cpu{version=1,pod=old-${i}}`, work(1)),
      ...every(MINUTE, T0 + replaced, 30 * MINUTE - replaced, `${service}.cpu{version=2,pod=new-${i}}`, work(1, 0.15)),
    ];
  };
  return send(server, times(4, pod));
}

function heaps(server: Server, service: string) {
  const held = (mib: number) => times(10, (i) => `main;load;f${i} ${mib * 2 ** 20}`).join('\n');
  return send(
    server,
    every(MINUTE, T0, SIDE, `${service}.inuse_space{version=1}`, held(10)),
    every(MINUTE, T0 + SIDE, SIDE, `${service}.inuse_space{version=2}`, held(15)),
  );
}

const SLOWER = '1 function slower, 0 faster';
const ALIKE = 'most functions grew alike';
const LOAD = 'more load, or a slower machine';

const SCENES: Scene[] = [
  { name: 'slower', fill: deploy(4, work(1, 0.2)), basis: 'total', percent: 20, conclusion: SLOWER },
  {
    name: 'faster',
    fill: deploy(4, work(1, -0.08)),
    basis: 'total',
    percent: -8,
    conclusion: '0 functions slower, 1 faster',
  },
  {
    name: 'equal',
    fill: deploy(4, work(1)),
    basis: 'total',
    percent: 0,
    conclusion: 'no function changed beyond noise',
  },
  { name: 'load', fill: deploy(4, work(1.5)), basis: 'total', percent: 50, conclusion: ALIKE, reason: LOAD },
  {
    name: 'fewer instances',
    fill: deploy(2, work(1.8)),
    basis: 'total',
    percent: -10,
    conclusion: ALIKE,
    reason: 'the load is spread over fewer instances',
  },
  { name: 'rolling deploy', fill: rollOut, basis: 'total', percent: 15, conclusion: SLOWER },
  {
    name: 'canary',
    fill: (server, service) => send(server, pods(service, 1, 5, T0, work(1)), pods(service, 2, 1, T0, work(1.3))),
    basis: 'instance',
    percent: 30,
    conclusion: ALIKE,
    reason: LOAD,
  },
  {
    name: 'counts',
    fill: ({ url }, service) => deployWithCounts(url, service, 3, 1),
    basis: 'instance',
    percent: 100,
    conclusion: 'only the traffic changed',
  },
  {
    name: 'runs',
    fill: (server, service) =>
      send(
        server,
        every(10, T0 + 10 * MINUTE, 10, `${service}.cpu{version=1}`, 'main;parse 500\nmain;price 500'),
        every(25, T0 + 30 * MINUTE, 25, `${service}.cpu{version=2}`, 'main;parse 500\nmain;price 2000'),
      ),
    basis: 'run',
    percent: 150,
    conclusion: SLOWER,
  },
  {
    name: 'gauge',
    type: HEAP,
    fill: heaps,
    basis: 'instance',
    percent: 50,
    conclusion: ALIKE,
    reason: 'more load, or a leak in many places',
  },
];

/** The words before a figure in flamectl and MCP. */
const TITLES: Record<string, string> = { total: 'total', instance: 'cost per instance', run: 'whole run' };

async function readPage(page: Page, left: string, right: string): Promise<Reading> {
  await page.goto(address('diff', T0, HOUR, { leftQuery: left, query: right, against: 'same' }));
  const figure = await page.locator('.verdict h2').innerText();
  const lead = await page.locator('.verdict .leading').innerText();
  const parts = await page.locator('.verdict .mean').textContent();
  const conclusion = await page.locator('.verdict .conclusion').innerText();
  return {
    basis: /in (total)|per (instance|run)/.exec(lead)?.slice(1).join('') ?? lead,
    percent: Number.parseFloat(figure.replace('−', '-')),
    conclusion,
    reason: conclusion === ALIKE ? parts?.replace(/ \+.*/, '') : undefined,
  };
}

/** The first figure of the table leads. Its line has the conclusion too, unless the sides are runs. */
async function readFlamectl({ url }: Server, left: string, right: string): Promise<Reading> {
  const command = `flamectl diff '${left}' '${right}' --from ${T0} --until ${T0 + HOUR}`;
  const table = await shell(command, { FLAMESTORE_URL: url });
  const [, title, percent, conclusion = table] =
    /^(whole run) (\S+)%.*\n(.*)/m.exec(table) ?? /^(total|cost per instance) (\S+)%.*?: (.*)/m.exec(table) ?? [];
  return {
    basis: Object.keys(TITLES).find((basis) => TITLES[basis] === title) ?? '',
    percent: Number(percent),
    conclusion,
    reason: / (?:load|alike) +\(([^:)]*)/.exec(table)?.[1],
  };
}

async function readMcp(request: APIRequestContext, service: string, type: string): Promise<Reading> {
  const sides = { service, profile_type: type, version: '2', baseline_version: '1', from: T0, until: T0 + HOUR };
  const data = { jsonrpc: '2.0', id: 1, method: 'tools/call', params: { name: 'compare', arguments: sides } };
  const text: string = (await (await request.post('mcp', { data })).json()).result.content[0].text;
  const [, conclusion = text, title, percent] = /^Verdict: (.*?); ([a-z ]+) (\S+)%/m.exec(text) ?? [];
  return {
    basis: Object.keys(TITLES).find((basis) => TITLES[basis] === title) ?? '',
    percent: Number(percent),
    conclusion,
    reason: /^\((?!everything else|all functions)([^:)]*)/m.exec(text)?.[1],
  };
}

for (const { name, type = CPU, fill, ...expected } of SCENES) {
  test(`the page, flamectl and MCP give one answer: ${name}`, async ({ page, request, server }) => {
    const service = `one-answer-${name.replace(' ', '-')}`;
    await fill(server, service);
    const left = query(service, 'version="1"', type);
    const right = query(service, 'version="2"', type);
    expect({
      page: await readPage(page, left, right),
      flamectl: await readFlamectl(server, left, right),
      mcp: await readMcp(request, service, type),
    }).toEqual({ page: expected, flamectl: expected, mcp: expected });
  });
}
