/** The costs of functions, libraries, services or label values, over many services. */

import { type ProfileType, profileType } from '../query/profile-type';
import type { Price, Unit } from '../query/units';
import type { Client } from './client';
import { fields, list, number, string } from './decode';
import { readUnit } from './regressions';

export interface Cost {
  /** Empty for frames without a known library, and for series without the label. */
  name: string;
  library: string;
  /** The kind of code of a function or a library, such as `own`. */
  kind: string;
  self: number;
  total: number;
  earlierTotal: number;
}

export interface Costs {
  unit: Unit;
  /** Absent unless the tenant has a price for the unit. */
  price: Price | undefined;
  total: number;
  earlierTotal: number;
  /** The start and the end of the range if the server has rounded it, and else empty. */
  rounded: number[];
  /** Types that could not be added to the others. */
  leftOut: { type: ProfileType; services: string[] }[];
  /** The number of rows before the limit. */
  matched: number;
  rows: Cost[];
}

function readCost(value: unknown): Cost {
  const row = fields(value);
  return {
    name: string(row.name),
    library: string(row.library),
    kind: string(row.kind),
    self: number(row.self),
    total: number(row.total),
    earlierTotal: number(fields(row.earlier).total),
  };
}

export async function loadCosts(client: Client, parameters: URLSearchParams, signal: AbortSignal): Promise<Costs> {
  const answer = fields(await client.json(`api/v1/costs?${parameters}`, signal));
  const { perMonth, currency } = fields(answer.price);
  return {
    unit: readUnit(string(answer.unit)),
    price: answer.price ? { perMonth: number(perMonth), currency: string(currency) } : undefined,
    total: number(answer.total),
    earlierTotal: number(answer.earlierTotal),
    rounded: list(answer.roundedMs, number),
    leftOut: list(answer.leftOut, (one) => ({
      type: profileType(string(fields(one).profileType)),
      services: list(fields(one).services, string),
    })),
    matched: number(answer.matched),
    rows: list(answer.rows, readCost),
  };
}
