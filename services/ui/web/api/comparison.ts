/** The server's comparison of two selections: a verdict, and the functions that explain it. */

import { type ProfileType, profileType } from '../query/profile-type';
import { fields, list, number, string } from './decode';
import type { Summary } from './quantities';

const VERDICTS = ['unchanged', 'changed', 'grew-alike', 'shrank-alike', 'no-data'] as const;
const KINDS = ['slower', 'faster', 'moved', 'follows', 'noise'] as const;

/** The value of a function on one side. */
export interface Amount {
  /** The rate or level for each instance. */
  cost: number;
  /** The part of the side, from 0 to 1. */
  share: number;
}

export interface Amounts {
  left: Amount;
  right: Amount;
}

/** A caller with the value of the function below it, or a callee with its value below the function. */
export interface Call extends Amounts {
  name: string;
  change: number;
}

export interface FunctionChange {
  name: string;
  kind: (typeof KINDS)[number];
  /** The other name of a function that moved, or the cause that it follows; otherwise empty. */
  related: string;
  /** The change beyond `common`, as a part of the baseline's cost. Apart from noise, `common` and the causes add up. */
  change: number;
  /** Of a level, for each instance; 0 if it is not known. */
  growthPerHour: number;
  total: Amounts;
  self: Amounts;
  /** Some of the callers and callees that changed alike and have no row. */
  folded: string[];
  foldedCount: number;
  callers: Call[];
  callees: Call[];
}

export interface Comparison {
  type: ProfileType;
  left: Summary;
  right: Summary;
  verdict: (typeof VERDICTS)[number];
  /** The relative change that all functions share; 0 if it is within noise. */
  common: number;
  /** The sides ran at the same time, so load hardly explains a change of all functions. */
  concurrent: boolean;
  /** Small functions are missing, because a side exceeded the memory of a query. */
  truncated: boolean;
  /** The number of rows before the limit. */
  matched: number;
  /** The causes come first, each kind with its largest change first. */
  rows: FunctionChange[];
}

export const isCause = ({ kind }: FunctionChange) => kind === 'slower' || kind === 'faster';

function readSide(value: unknown): Summary {
  const s = fields(value);
  return {
    mean: number(s.value),
    perInstance: number(s.cost),
    instances: number(s.instances),
    coverage: number(s.coverage),
    isEstimate: s.estimated === true,
  };
}

function readAmounts(value: unknown): Amounts {
  const { left, right } = fields(value);
  const amount = (side: unknown) => ({ cost: number(fields(side).cost), share: number(fields(side).share) });
  return { left: amount(left), right: amount(right) };
}

function readCall(value: unknown, scale: number): Call {
  const { name, change } = fields(value);
  return { name: string(name), change: number(change) * scale, ...readAmounts(value) };
}

function readRow(value: unknown, scale: number): FunctionChange {
  const row = fields(value);
  return {
    name: string(row.name),
    kind: KINDS.find((kind) => kind === row.kind) ?? 'noise',
    related: string(row.related),
    change: number(row.change) * scale,
    growthPerHour: number(row.growthPerHour),
    total: readAmounts(row.total),
    self: readAmounts(row.self),
    folded: list(row.folded, string),
    foldedCount: number(row.foldedCount),
    callers: list(row.callers, (call) => readCall(call, scale)),
    callees: list(row.callees, (call) => readCall(call, scale)),
  };
}

export function readComparison(value: unknown): Comparison {
  const answer = fields(value);
  const common = number(answer.common);
  return {
    type: { ...profileType(string(answer.profileType)), cumulative: answer.quantity !== 'level' },
    left: readSide(answer.left),
    right: readSide(answer.right),
    verdict: VERDICTS.find((verdict) => verdict === answer.verdict) ?? 'changed',
    common,
    concurrent: answer.concurrent === true,
    truncated: list(answer.warnings, string).includes('truncated'),
    matched: number(answer.matched),
    // The server's changes are those at the load of the baseline.
    rows: list(answer.rows, (row) => readRow(row, 1 + common)),
  };
}
