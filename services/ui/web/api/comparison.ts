/** The server's comparison of two selections: a verdict, and the functions that explain it. */

import { type ProfileType, profileType } from '../query/profile-type';
import { rateUnit, type Unit } from '../query/units';
import { fields, list, number, string } from './decode';
import { readMark } from './marks';
import { type Place, readPlace } from './place';
import type { Summary } from './quantities';

const VERDICTS = ['unchanged', 'changed', 'grew-alike', 'shrank-alike', 'no-data'] as const;
const KINDS = ['slower', 'faster', 'moved', 'follows', 'noise'] as const;

/** The measured rate or level of one instance on both sides, or the amounts of two runs. */
export interface Amounts {
  before: number;
  after: number;
}

/** A caller with the value of the function below it, or a callee with its value below the function. */
export interface Call extends Amounts {
  name: string;
  /** As for a function. */
  change: number;
}

/** The amounts of a cause are the stacks that it explains. Those of other functions are `total`. */
export interface FunctionChange extends Amounts, Place {
  name: string;
  kind: (typeof KINDS)[number];
  /** The other name of a function that moved, or the cause that it follows; otherwise empty. */
  related: string;
  /** The change apart from the load, as a part of the baseline's cost. It is for order and direction, and not shown. */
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

/** The causes, the other causes and the rest add up to the whole. */
export interface Breakdown {
  whole: Amounts;
  causes: Pick<FunctionChange, 'name' | 'kind' | 'before' | 'after'>[];
  /** The causes beyond the limit of rows. */
  otherCauses: Amounts | undefined;
  rest: Amounts;
  /** Most of the rest moved together. */
  isLoad: boolean;
}

export interface Comparison {
  type: ProfileType;
  left: Summary;
  right: Summary;
  verdict: (typeof VERDICTS)[number];
  /** The sides are runs that end, so all values but those of `left` and `right` are amounts. */
  areRuns: boolean;
  /** The totals of all instances can be compared. */
  hasTotal: boolean;
  /** The runtime compiles more than before, which is no cause. */
  isWarmingUp: boolean;
  /** The cost of an instance has changed by more than its noise. */
  isBeyondNoise: boolean;
  breakdown: Breakdown;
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
    marks: list(s.marks, readMark),
  };
}

/** `factors` turn the costs of each side into the values that are shown. */
function readAmounts(value: unknown, factors: Amounts): Amounts {
  const { before, after } = fields(value);
  return { before: number(before) * factors.before, after: number(after) * factors.after };
}

function readCosts(value: unknown, factors: Amounts): Amounts {
  const { left, right } = fields(value);
  return readAmounts({ before: fields(left).cost, after: fields(right).cost }, factors);
}

function readCall(value: unknown, factors: Amounts): Call {
  const { name, change } = fields(value);
  return { name: string(name), change: number(change), ...readCosts(value, factors) };
}

function readCause(value: unknown, factors: Amounts): Breakdown['causes'][number] {
  const { name, kind } = fields(value);
  return { name: string(name), kind: KINDS.find((one) => one === kind) ?? 'noise', ...readAmounts(value, factors) };
}

function readRow(value: unknown, factors: Amounts): FunctionChange {
  const row = fields(value);
  const cause = readCause(value, factors);
  return {
    ...cause,
    // A function that only moved keeps its name, or its row would repeat that of the cause.
    ...readPlace(cause.kind === 'moved' ? {} : value),
    // Version 0.3 has only the totals.
    ...(row.before === undefined && readCosts(row.total, factors)),
    related: string(row.related),
    change: number(row.change),
    growthPerHour: number(row.growthPerHour),
    total: readCosts(row.total, factors),
    self: readCosts(row.self, factors),
    folded: list(row.folded, string),
    foldedCount: number(row.foldedCount),
    callers: list(row.callers, (one) => readCall(one, factors)),
    callees: list(row.callees, (one) => readCall(one, factors)),
  };
}

function readBreakdown(value: unknown, factors: Amounts): Breakdown {
  const { whole, causes, otherCauses, rest, isLoad } = fields(value);
  return {
    whole: readAmounts(whole, factors),
    causes: list(causes, (one) => readCause(one, factors)),
    otherCauses: otherCauses ? readAmounts(otherCauses, factors) : undefined,
    rest: readAmounts(rest, factors),
    isLoad: isLoad === true,
  };
}

export function readComparison(value: unknown): Comparison {
  const answer = fields(value);
  const runs = { before: number(fields(answer.left).runSeconds), after: number(fields(answer.right).runSeconds) };
  const areRuns = runs.before > 0 && runs.after > 0;
  const factors = areRuns ? runs : { before: 1, after: 1 };
  return {
    type: { ...profileType(string(answer.profileType)), cumulative: answer.quantity !== 'level' },
    left: readSide(answer.left),
    right: readSide(answer.right),
    verdict: VERDICTS.find((verdict) => verdict === answer.verdict) ?? 'changed',
    areRuns,
    hasTotal: typeof answer.totalChange === 'number',
    isWarmingUp: list(answer.warnings, string).includes('warming-up'),
    isBeyondNoise: Math.abs(number(answer.change)) > number(answer.noise),
    breakdown: readBreakdown(answer.breakdown, factors),
    concurrent: answer.concurrent === true,
    truncated: list(answer.warnings, string).includes('truncated'),
    matched: number(answer.matched),
    rows: list(answer.rows, (one) => readRow(one, factors)),
  };
}

/** The unit of all amounts of a comparison. */
export function unitOfSides({ type, left, right, areRuns }: Comparison): Unit {
  return { ...(areRuns ? type.unit : rateUnit(type)), isEstimate: left.isEstimate || right.isEstimate };
}

/** The words after the amounts of a comparison. */
export const basisOf = ({ areRuns }: Comparison) => (areRuns ? 'per run' : 'per instance');

/** The function to change: the own caller of a cause in a library, or else the cause. */
export function ownFunctionOf({ rows }: Comparison, cause: string): string {
  return rows.find(({ name }) => name === cause)?.caller || cause;
}
