/** The cost of each span name of each service. */

import { type ProfileType, profileType } from '../query/profile-type';
import type { Period } from '../query/time';
import type { Unit } from '../query/units';
import type { Client } from './client';
import { fields, list, number, string } from './decode';
import { readUnit } from './regressions';
import { readSpan, type SpanRow } from './spans';

const MOST_ROWS = 300;

export interface Endpoint {
  service: string;
  name: string;
  /** The mean of all instances over the range. */
  cost: number;
  isEstimate: boolean;
  /** The same for the period before. Absent if the service had no data then. */
  earlier: number | undefined;
  /** The number of spans that have samples. */
  spans: number;
  /** Their mean, in the unit of the profile. */
  usual: number | undefined;
  isUsualBelowSample: boolean;
  slowest: SpanRow[];
}

export interface Endpoints {
  type: ProfileType;
  /** The unit of the costs. */
  unit: Unit;
  /** The number of rows before the limit. */
  matched: number;
  /** The number of cheaper services that were not read. */
  omittedServices: number;
  /** The most expensive is first. */
  rows: Endpoint[];
}

const optional = (value: unknown) => (value === undefined || value === null ? undefined : number(value));

function readEndpoint(value: unknown): Endpoint {
  const row = fields(value);
  return {
    service: string(row.service),
    name: string(row.name),
    cost: number(row.cost),
    isEstimate: row.isEstimate === true,
    earlier: optional(row.earlier),
    spans: number(row.spans),
    usual: optional(row.usual),
    isUsualBelowSample: row.isUsualBelowSample === true,
    slowest: list(row.slowest, readSpan),
  };
}

export async function loadEndpoints(
  client: Client,
  query: string,
  { start, end }: Period,
  signal: AbortSignal,
): Promise<Endpoints> {
  const parameters = new URLSearchParams({ query, from: String(start), until: String(end), limit: String(MOST_ROWS) });
  const answer = fields(await client.json(`api/v1/endpoints?${parameters}`, signal));
  return {
    type: profileType(string(answer.profileType)),
    unit: readUnit(string(answer.unit)),
    matched: number(answer.matched),
    omittedServices: number(answer.omittedServices),
    rows: list(answer.rows, readEndpoint),
  };
}
