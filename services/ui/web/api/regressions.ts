/** Regressions that the server has found, and the deploys that it sees in the version label. */

import { type ProfileType, profileType } from '../query/profile-type';
import type { Period } from '../query/time';
import { type Unit, unitOf } from '../query/units';
import { type Advice, readAdvice } from './advice';
import type { Client } from './client';
import { fields, list, number, string } from './decode';
import { type Place, readPlace } from './place';

const KINDS = ['deploy', 'change', 'growth'] as const;
const TOPICS = ['slower', 'leak', 'lock', 'waiting', 'allocations'] as const;
export type Topic = (typeof TOPICS)[number];
const STATES = ['open', 'resolved', 'accepted'] as const;

/** The function of a version that is slower in all functions. */
export const ALL_FUNCTIONS = '(all functions)';

/** A part of the service's total, from 0 to 1. `error` is half the width of its 95 % interval. */
export interface Estimate {
  share: number;
  error: number;
}

/** One side of the comparison behind a regression. */
export interface QueryWindow extends Period {
  query: string;
}

/** Texts that do not apply are empty, and times 0. */
export interface Regression extends Place {
  id: string;
  /** The same for all causes of one deploy. */
  group: string;
  kind: (typeof KINDS)[number];
  state: (typeof STATES)[number];
  service: string;
  type: ProfileType;
  function: string;
  topic: Topic;
  /** The one size, in words. A finding that version 0.5 has stored has no size and no cause, and its summary as the headline. */
  size: string;
  headline: string;
  cause: string;
  /** The line of own code that has most of the change. */
  source: { file: string; line: number } | undefined;
  /** The label to which the change is confined. */
  label: { name: string; value: string } | undefined;
  /** The part of the service that was judged alone. */
  workload: string;
  /** The advice for well-known waste, if that is the cause. */
  remedy: string;
  /** It is listed, but raises no alert. */
  isNotice: boolean;
  /** The change took days, so it has no moment. */
  isGradual: boolean;
  /** The threads that wait in the function, in all instances. */
  waiting: { before: number; after: number } | undefined;
  /** The work of the runtime that takes more time, if nothing else does. */
  runtimeWork: string;
  /** The part that the function adds to the allocations, if these explain `runtimeWork`. */
  allocations: number;
  /** Work of the runtime that grew with the function. */
  effects: { work: string; cost: number }[];
  version: string;
  previousVersion: string;
  versionLabel: string;
  since: number;
  ended: number;
  acceptedBy: string;
  before: Estimate;
  after: Estimate;
  /** The additional cost of all affected instances. */
  cost: number;
  /** The growth of one instance, if a level keeps growing. */
  growthPerHour: number;
  /** The unit of both. */
  unit: Unit;
  instances: { affected: number; total: number };
  baseline: QueryWindow;
  comparison: QueryWindow;
}

/** The user can change the own caller, and not the library that it calls. */
export const ownFunction = (regression: Regression) => regression.caller || regression.function;

/** The stored result of the continuous evaluation. */
export interface Current {
  enabled: boolean;
  /** 0 before the first evaluation. */
  evaluatedAt: number;
  /** The number of services that had enough data in the last evaluation, unless that was of version 0.3. */
  judged: number | undefined;
  notJudged: number;
  /** Some of the services that were not judged. */
  notJudgedNames: string[];
  /** The advice of a recent hour, if the tenant has many services. */
  advice?: Advice | undefined;
  regressions: Regression[];
}

/** The outcome for one profile type of a service. */
export interface ServiceCheck {
  service: string;
  type: ProfileType;
  /** `examined`, `insufficient`, `partial` or `skipped`. */
  status: string;
  reason: string;
}

export interface Report {
  regressions: Regression[];
  checks: ServiceCheck[];
  /** The checks of the measures that only have notices, and of locks if other types were examined too. */
  otherChecks: ServiceCheck[];
  /** The measures that the search does not examine. */
  otherTypes: Pick<ServiceCheck, 'service' | 'type'>[];
}

/** The services of which at least one measure was examined, and the others. */
export function countExamined({ checks, otherChecks }: Report): { examined: number; others: number } {
  const all = [...checks, ...otherChecks];
  const count = (some: readonly ServiceCheck[]) => new Set(some.map(({ service }) => service)).size;
  const examined = count(all.filter(({ status }) => status === 'examined'));
  return { examined, others: count(all) - examined };
}

export interface Deploy {
  service: string;
  version: string;
  previousVersion: string;
  versionLabel: string;
  time: number;
}

/** `cores`, or a unit such as `bytes` or `seconds/s`. */
export function readUnit(name: string): Unit {
  if (name === 'cores') return { ...unitOf('seconds'), rate: 'cores' };
  return name.endsWith('/s') ? { ...unitOf(name.slice(0, -2)), rate: 'second' } : unitOf(name);
}

function readEstimate(value: unknown): Estimate {
  const { share, error } = fields(value);
  return { share: number(share), error: number(error) };
}

function readWindow(value: unknown): QueryWindow {
  const { query, fromMs, untilMs } = fields(value);
  return { query: string(query), start: number(fromMs), end: number(untilMs) };
}

/** Version 0.5 has stored findings without a topic. */
function readTopic({ topic, kind, waiting }: Record<string, unknown>): Topic {
  return TOPICS.find((one) => one === topic) ?? (kind === 'growth' ? 'leak' : waiting ? 'lock' : 'slower');
}

function readRegression(value: unknown): Regression {
  const r = fields(value);
  const { affected, total } = fields(r.instances);
  return {
    id: string(r.id),
    group: string(r.group) || JSON.stringify([string(r.service), string(r.version)]),
    kind: KINDS.find((kind) => kind === r.kind) ?? 'change',
    state: STATES.find((state) => state === r.state) ?? 'open',
    service: string(r.service),
    type: profileType(string(r.profileType)),
    function: string(r.function),
    topic: readTopic(r),
    size: string(fields(r.size).text),
    headline: string(r.headline) || string(r.summary),
    cause: string(r.cause),
    source: r.source ? { file: string(fields(r.source).file), line: number(fields(r.source).line) } : undefined,
    label: r.label ? { name: string(fields(r.label).name), value: string(fields(r.label).value) } : undefined,
    ...readPlace(value),
    workload: string(r.workload),
    remedy: string(r.remedy),
    isNotice: r.isNotice === true,
    isGradual: r.isGradual === true,
    waiting: r.waiting
      ? { before: number(fields(r.waiting).before), after: number(fields(r.waiting).after) }
      : undefined,
    runtimeWork: string(r.runtimeWork),
    allocations: number(r.allocations),
    effects: list(r.effects, (one) => ({ work: string(fields(one).work), cost: number(fields(one).cost) })),
    version: string(r.version),
    previousVersion: string(r.previousVersion),
    versionLabel: string(r.versionLabel),
    since: number(r.sinceMs),
    ended: number(r.endedMs) || number(r.resolvedAtMs),
    acceptedBy: string(r.acceptedBy),
    before: readEstimate(r.before),
    after: readEstimate(r.after),
    cost: number(r.cost),
    growthPerHour: number(r.growthPerHour),
    unit: readUnit(string(r.costUnit)),
    instances: { affected: number(affected), total: number(total) },
    baseline: readWindow(r.baseline),
    comparison: readWindow(r.comparison),
  };
}

function readCheck(value: unknown): ServiceCheck {
  const c = fields(value);
  const type = profileType(string(c.profileType));
  return { service: string(c.service), type, status: string(c.status), reason: string(c.reason) };
}

export function readReport(value: unknown): Report {
  const answer = fields(value);
  const lists = [answer.regressions, answer.lockRegressions, answer.notices];
  return {
    regressions: lists.flatMap((one) => list(one, readRegression)),
    checks: list(answer.services, readCheck),
    otherChecks: [answer.lockServices, answer.noticeServices].flatMap((one) => list(one, readCheck)),
    otherTypes: list(answer.otherTypes, readCheck),
  };
}

function readDeploy(value: unknown): Deploy {
  const { service, version, previousVersion, versionLabel, timeMs } = fields(value);
  return {
    service: string(service),
    version: string(version),
    previousVersion: string(previousVersion),
    versionLabel: string(versionLabel),
    time: number(timeMs),
  };
}

export class Regressions {
  constructor(private readonly client: Client) {}

  private async ask(route: string, query: string, { start, end }: Period, signal: AbortSignal) {
    const parameters = new URLSearchParams({ from: String(start), until: String(end), ...(query && { query }) });
    return fields(await this.client.json(`api/v1/${route}?${parameters}`, signal));
  }

  /** Reads no profiles. */
  async current(signal: AbortSignal): Promise<Current> {
    const answer = fields(await this.client.json('api/v1/regressions/current', signal));
    const services = fields(answer.services);
    return {
      enabled: answer.enabled === true,
      evaluatedAt: number(answer.evaluatedAtMs),
      judged: answer.services ? number(services.judged) : undefined,
      notJudged: number(services.notJudged),
      notJudgedNames: list(services.notJudgedNames, string),
      advice: answer.advice ? readAdvice(answer.advice) : undefined,
      regressions: [answer.regressions, answer.notices].flatMap((one) => list(one, readRegression)),
    };
  }

  /** Analyses the profiles of each service that `query` selects, which takes a while. `readReport` reads the answer. */
  detect(query: string, period: Period, signal: AbortSignal): Promise<unknown> {
    return this.ask('regressions', query, period, signal);
  }

  /** The oldest is first. */
  async deploys(query: string, period: Period, signal: AbortSignal): Promise<Deploy[]> {
    const answer = await this.ask('deploys', query, period, signal);
    return list(answer.deploys, readDeploy).sort((a, b) => a.time - b.time);
  }

  async setAccepted(id: string, accepted: boolean): Promise<void> {
    await this.client.fetch('api/v1/regressions/accept', {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ id, undo: !accepted }),
    });
  }
}
