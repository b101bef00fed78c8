/** The server's comparison of two selections: a verdict, and the functions that explain it. */

import { distinctName } from '../flame/names';
import { type ProfileType, profileType } from '../query/profile-type';
import { rateUnit, type Unit } from '../query/units';
import type * as answers from './answers';
import type { Summary } from './quantities';

/** The measured rate or level of one instance on both sides, or the amounts of two runs. */
export interface Amounts {
  before: number;
  after: number;
}

/** A caller with the value of the function below it, or a callee with its value below the function. */
export type Call = Amounts & Pick<answers.Call, 'name' | 'change'>;

/** The amounts of a cause are the stacks that it explains. Those of other functions are `total`. */
export interface FunctionChange
  extends Amounts,
    Omit<answers.ComparisonRow, keyof answers.CostChange | 'total' | 'self' | 'callers' | 'callees'> {
  total: Amounts;
  self: Amounts;
  callers: Call[];
  callees: Call[];
}

export interface Comparison extends Omit<answers.ComparisonReport, 'left' | 'right' | 'rows'> {
  type: ProfileType;
  left: Summary;
  right: Summary;
  /** The sides are runs that end, so all values but those of `left` and `right` are amounts. */
  areRuns: boolean;
  rows: FunctionChange[];
}

/** Such rows and the rest add up to the total. */
export const isInBreakdown = ({ kind }: FunctionChange) => kind === 'slower' || kind === 'faster' || kind === 'traffic';

function readSide(side: answers.SideSummary): Summary {
  const { value, cost, instances, coverage, estimated = false, sparse = false, marks = [] } = side;
  return { mean: value, perInstance: cost, instances, coverage, isEstimate: estimated, isSparse: sparse, marks };
}

/** `factors` turn the costs of each side into the values that are shown. */
const scaled = ({ before, after }: Amounts, factors: Amounts): Amounts => ({
  before: before * factors.before,
  after: after * factors.after,
});

function readRow(row: answers.ComparisonRow, factors: Amounts): FunctionChange {
  const costs = ({ left, right }: answers.Amounts) => scaled({ before: left.cost, after: right.cost }, factors);
  const call = (one: answers.Call) => ({ name: one.name, change: one.change, ...costs(one) });
  return {
    ...row,
    ...scaled(row, factors),
    // A function that only moved keeps its name, or its row would repeat that of the cause.
    ...(row.kind === 'moved' && { caller: undefined, call: undefined, endpoint: undefined, instanceNames: undefined }),
    total: costs(row.total),
    self: costs(row.self),
    callers: row.callers.map(call),
    callees: row.callees.map(call),
  };
}

function readBreakdown(breakdown: answers.Breakdown, factors: Amounts): answers.Breakdown {
  const { whole, causes, otherCauses, rest, isLoad } = breakdown;
  const part = <T extends answers.CostChange>(one: T): T => {
    const { before, after } = scaled(one, factors);
    return { ...one, before, after, difference: after - before };
  };
  return {
    whole: part(whole),
    causes: causes.map(part),
    otherCauses: otherCauses && part(otherCauses),
    rest: part(rest),
    isLoad,
  };
}

export function readComparison(answer: answers.ComparisonReport): Comparison {
  const { left, right, breakdown } = answer;
  const runs = left.runSeconds && right.runSeconds ? { before: left.runSeconds, after: right.runSeconds } : undefined;
  const factors = runs ?? { before: 1, after: 1 };
  return {
    ...answer,
    type: { ...profileType(answer.profileType), cumulative: answer.quantity !== 'level' },
    left: readSide(left),
    right: readSide(right),
    areRuns: runs !== undefined,
    breakdown: breakdown && readBreakdown(breakdown, factors),
    rows: answer.rows.map((row) => readRow(row, factors)),
  };
}

/** The unit of all amounts of a comparison. */
export function unitOfSides({ type, left, right, areRuns }: Comparison): Unit {
  return { ...(areRuns ? type.unit : rateUnit(type)), isEstimate: left.isEstimate || right.isEstimate };
}

/** The whole of one run, or of one instance. */
export function amountsOfEach({ areRuns, breakdown, left, right }: Comparison): Amounts {
  return areRuns && breakdown ? breakdown.whole : { before: left.perInstance, after: right.perInstance };
}

/** Shortens the name of a function for a sentence, as far as it stays apart from the others of a comparison. */
export function nameAmong({ rows }: Comparison): (name: string) => string {
  const all = rows.map(({ name }) => name);
  return (name) => distinctName(name, all);
}

/** The words after the amounts of a comparison. */
export const basisOf = ({ areRuns }: Comparison) => (areRuns ? 'per run' : 'per instance');
