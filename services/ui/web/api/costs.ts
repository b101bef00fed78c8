/** The costs of functions, libraries, services or label values, over many services. */

import type { Price, Unit } from '../query/units';
import type { Client } from './client';
import { fields, list, number, string } from './decode';
import { type Marked, readMark } from './marks';
import { type LeftOut, readLeftOut } from './query-text';
import { readUnit } from './regressions';

export interface Cost {
  /** Empty for frames without a known library, and for series without the label. */
  name: string;
  library: string;
  /** The file of a function whose name does not tell it from its namesakes, and else empty. */
  file: string;
  /** The kind of code of a function or a library, such as `own`. */
  kind: string;
  isKindInferred: boolean;
  self: number;
  total: number;
  earlierTotal: number;
  isEstimate: boolean;
  isShortRun: boolean;
  /** The time in which the value of a label had data, if that is notably less than `seconds` of all. */
  runningSeconds: number | undefined;
}

export interface Costs extends Marked {
  unit: Unit;
  /** Absent unless the tenant has a price for the unit. */
  price: Price | undefined;
  total: number;
  /** The part of the total that was measured, if the total is an estimate. */
  measuredTotal: number | undefined;
  /** The time over which costs are means. A cost times this is its amount. */
  seconds: number;
  isShortRun: boolean;
  earlierTotal: number;
  /** The share of the cost whose division among the rows is estimated, in the range and a week earlier. */
  estimatedShare: number;
  earlierEstimatedShare: number;
  leftOut: LeftOut[];
  /** The number of rows before the limit. */
  matched: number;
  rows: Cost[];
}

function readCost(value: unknown): Cost {
  const row = fields(value);
  return {
    name: string(row.name),
    library: string(row.library),
    file: string(row.file),
    kind: row.kind === null ? 'unknown' : string(row.kind),
    isKindInferred: row.isKindInferred === true,
    self: number(row.self),
    total: number(row.total),
    earlierTotal: number(fields(row.earlier).total),
    isEstimate: row.isEstimate === true,
    isShortRun: row.isShortRun === true,
    runningSeconds: number(row.runningSeconds) || undefined,
  };
}

export async function loadCosts(client: Client, parameters: URLSearchParams, signal: AbortSignal): Promise<Costs> {
  const answer = fields(await client.json(`api/v1/costs?${parameters}`, signal));
  const { perMonth, currency } = fields(answer.price);
  return {
    unit: readUnit(string(answer.unit)),
    price: answer.price ? { perMonth: number(perMonth), currency: string(currency) } : undefined,
    total: number(answer.total),
    marks: list(answer.marks, readMark),
    measuredTotal: answer.measuredTotal === undefined ? undefined : number(answer.measuredTotal),
    seconds: number(answer.seconds),
    isShortRun: answer.isShortRun === true,
    earlierTotal: number(answer.earlierTotal),
    estimatedShare: number(answer.estimatedShare),
    earlierEstimatedShare: number(answer.earlierEstimatedShare),
    leftOut: list(answer.leftOut, readLeftOut),
    matched: number(answer.matched),
    rows: list(answer.rows, readCost),
  };
}
