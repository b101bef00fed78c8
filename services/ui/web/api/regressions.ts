/** Regressions that the server has found, and the deploys that it sees in the version label. */

import { type ProfileType, profileType } from '../query/profile-type';
import type { Period } from '../query/time';
import { type Unit, unitOf } from '../query/units';
import type * as answers from './answers';
import type { Client } from './client';

export interface Regression extends answers.Regression, Pick<answers.TrackedRegression, 'formerFunctions'> {
  type: ProfileType;
  /** The unit of `cost` and `growthPerHour`. */
  unit: Unit;
  topic: answers.Topic;
  headline: string;
}

/** The user can change the own caller, and not the library that it calls. */
export const ownFunction = (regression: Regression) => regression.caller || regression.function;

/** The selection and the range of a search for regressions. */
export interface Search {
  query: string;
  period: Period;
}

/** The terms of an acceptance. Each can be empty. `end` is a duration such as `7d`. */
export interface Terms {
  reason: string;
  author: string;
  end: string;
}

/** The stored result of the continuous evaluation. */
export interface Current extends Omit<answers.CurrentReport, 'regressions' | 'notices'> {
  /** Includes the notices. */
  regressions: Regression[];
}

export interface Report {
  regressions: Regression[];
  checks: answers.ServiceCheck[];
  /** The checks of the measures that only have notices, and of locks if other types were examined too. */
  otherChecks: answers.ServiceCheck[];
  /** The measures that the search does not examine. */
  unexaminedTypes: answers.UnexaminedType[];
}

/**
 * The services that were searched for slower code, and the others. Locks, leaks and further measures count only for a
 * service without another rate, or if their search has failed.
 */
export function countExamined({ checks, otherChecks }: Report): { examined: number; others: number } {
  const ofRates = checks.filter((check) => profileType(check.profileType).cumulative);
  const withRates = new Set(ofRates.map(({ service }) => service));
  const all = [...ofRates, ...[...checks, ...otherChecks].filter(({ service }) => !withRates.has(service))];
  const count = (some: readonly answers.ServiceCheck[]) => new Set(some.map(({ service }) => service)).size;
  const failed = [...checks, ...otherChecks].filter(({ status }) => status === 'skipped' || status === 'partial');
  const withFailures = new Set(failed.map(({ service }) => service));
  const examined = count(all.filter(({ service, status }) => status === 'examined' && !withFailures.has(service)));
  return { examined, others: count(all) - examined };
}

/** `cores`, or a unit such as `bytes` or `seconds/s`. */
export function readUnit(name: string): Unit {
  if (name === 'cores') return { ...unitOf('seconds'), rate: 'cores' };
  return name.endsWith('/s') ? { ...unitOf(name.slice(0, -2)), rate: 'second' } : unitOf(name);
}

function readRegression(found: answers.Regression & Pick<answers.TrackedRegression, 'resolvedAtMs'>): Regression {
  return {
    ...found,
    type: profileType(found.profileType),
    unit: readUnit(found.costUnit),
    endedMs: found.endedMs ?? found.resolvedAtMs,
    // Version 0.5 has stored findings without a topic and a headline.
    topic: found.topic ?? (found.kind === 'growth' ? 'leak' : found.waiting ? 'lock' : 'slower'),
    headline: found.headline || found.summary,
  };
}

export function readReport(answer: answers.RegressionReport): Report {
  const { regressions, lockRegressions = [], notices = [], lockServices = [], noticeServices = [] } = answer;
  return {
    regressions: [...regressions, ...lockRegressions, ...notices].map(readRegression),
    checks: answer.services,
    otherChecks: [...lockServices, ...noticeServices],
    unexaminedTypes: answer.unexaminedTypes ?? [],
  };
}

export class Regressions {
  constructor(private readonly client: Client) {}

  private ask<T>(route: string, query: string, { start, end }: Period, signal: AbortSignal) {
    const parameters = new URLSearchParams({ from: String(start), until: String(end), ...(query && { query }) });
    return this.client.json<T>(`api/v1/${route}?${parameters}`, signal);
  }

  /** Reads no profiles. */
  async current(signal: AbortSignal): Promise<Current> {
    const answer = await this.client.json<answers.CurrentReport>('api/v1/regressions/current', signal);
    return { ...answer, regressions: [...answer.regressions, ...(answer.notices ?? [])].map(readRegression) };
  }

  /** Analyses the profiles of each service that `query` selects, which takes a while. `readReport` reads the answer. */
  detect(query: string, period: Period, signal: AbortSignal): Promise<answers.RegressionReport> {
    return this.ask('regressions', query, period, signal);
  }

  /** The oldest is first. */
  async deploys(query: string, period: Period, signal: AbortSignal): Promise<answers.DeployMark[]> {
    const { deploys } = await this.ask<answers.DeployReport>('deploys', query, period, signal);
    return deploys.sort((a, b) => a.timeMs - b.timeMs);
  }

  /** The server repeats `search` to find a finding that it has not stored. */
  accept({ id, service }: Regression, terms: Terms, search: Search | undefined): Promise<void> {
    const given = Object.fromEntries(Object.entries(terms).filter(([, text]) => text !== ''));
    const listed = search && {
      query: search.query,
      from: String(search.period.start),
      until: String(search.period.end),
    };
    return this.changeAcceptance({ id, service, ...given, ...listed });
  }

  reopen({ id }: Regression): Promise<void> {
    return this.changeAcceptance({ id, undo: true });
  }

  private async changeAcceptance(request: object): Promise<void> {
    await this.client.fetch('api/v1/regressions/accept', {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify(request),
    });
  }
}
