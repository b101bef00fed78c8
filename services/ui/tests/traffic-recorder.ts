/** Records the calls of a page, with the answers for which each has waited. */

import type { Page, Request, Route } from '@playwright/test';
import { expect, loaded } from './fixtures';
import { NOW, RECORDED_NOW } from './traffic-fleet';

/** The calls that bring the main content of a page. They are the slow ones on a large fleet. */
const MAIN = /\/(SelectMergeStacktraces|compare|endpoints|spans|lines)$/;
/** A page has no further call after so many frames without one. Effects run after a frame. */
const FRAMES_UNTIL_SETTLED = 20;
const FRAMES_AFTER_ANSWER = 5;

/** One line of the recording. */
export interface Call {
  /** The number of answers that the page had when it sent the call. */
  after: number;
  /** The number of main answers among these. */
  afterMain: number;
  isMain?: true;
  path: string;
  body?: unknown;
  parameters?: Record<string, string>;
}

/** The path, and the body or the parameters, with the times of the recording. */
function describe(request: Request): string {
  const { pathname, searchParams } = new URL(request.url());
  const body: unknown = request.postDataJSON();
  const line = JSON.stringify({
    path: pathname,
    ...(body ? { body } : { parameters: Object.fromEntries(searchParams) }),
  });
  return line.replace(/\b\d{13}\b/g, (ms) => String(Number(ms) + (RECORDED_NOW - NOW) * 1000));
}

/** Follows the calls of a page. */
export class Traffic {
  readonly sent: string[] = [];
  /** With scripts, because a page makes its calls only when its code has come. */
  private readonly open = new Set<Request>();

  constructor(private readonly page: Page) {
    page.on('request', (request) => {
      if (request.resourceType() === 'fetch') this.sent.push(describe(request));
      if (['fetch', 'script'].includes(request.resourceType())) this.open.add(request);
    });
    page.on('requestfinished', (request) => this.open.delete(request));
    page.on('requestfailed', (request) => this.open.delete(request));
  }

  /** Waits until only the held calls are open, and the page draws some frames without a new one. */
  async settled(held = () => 0, frames = FRAMES_UNTIL_SETTLED) {
    for (let before = -1; before !== this.sent.length; ) {
      await expect.poll(() => this.open.size - held(), { intervals: [10] }).toBe(0);
      before = this.sent.length;
      await this.page.evaluate(async (count) => {
        for (let frame = 0; frame < count; frame += 1) await new Promise(requestAnimationFrame);
      }, frames);
    }
  }
}

/**
 * Opens a page, holds its calls, and answers one at a time. A main call is answered only if no other is open, so the
 * calls that follow it are those that wait for it. Calls that the page cancels while they are held are left out.
 */
export async function record(page: Page, address: string): Promise<Call[]> {
  const traffic = new Traffic(page);
  const sent: { call: Call; route: Route; isAnswered: boolean }[] = [];
  const answered = () => sent.filter(({ isAnswered }) => isAnswered).map(({ call }) => call);
  const held = () => sent.filter(({ route, isAnswered }) => !isAnswered && !route.request().failure());
  const firstOther = () => held().find(({ call }) => !call.isMain);

  await page.route('**/*', (route) => {
    if (route.request().resourceType() !== 'fetch') return route.continue();
    const request: Pick<Call, 'path' | 'body' | 'parameters'> = JSON.parse(describe(route.request()));
    const call: Call = {
      after: answered().length,
      afterMain: answered().filter(({ isMain }) => isMain).length,
      ...(MAIN.test(request.path) && { isMain: true }),
      ...request,
    };
    sent.push({ call, route, isAnswered: false });
  });
  await page.goto(address);
  await expect.poll(() => sent.length).toBeGreaterThan(0);
  for (;;) {
    await traffic.settled(() => held().length, FRAMES_AFTER_ANSWER);
    if (!firstOther()) await traffic.settled(() => held().length);
    const next = firstOther() ?? held()[0];
    if (!next) break;
    next.isAnswered = true;
    await next.route.continue();
  }
  await expect(page.locator('.answer-data').first()).toBeVisible();
  await loaded(page);
  await page.close();
  return answered();
}
