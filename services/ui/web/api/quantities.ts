/** Rates, levels and costs for each instance, as the server defines them. */

import type { Annotation } from '../query/annotation';
import { MIN_COVERAGE, MIN_MEASURED } from '../query/constants';
import type { ProfileType } from '../query/profile-type';
import type { Period } from '../query/time';
import { fields, type Labels, labels, list, number, string } from './decode';
import { type Marked, readMark } from './marks';

/** A selection over a whole range. Rates are in the unit of the profile for each second, levels in that unit. */
export interface Summary extends Required<Marked> {
  /** The mean of all instances together, over the time in which any of them ran. */
  mean: number;
  perInstance: number;
  /** The mean number of instances while there is data. */
  instances: number;
  /** The part of the range that has data or is idle time, from 0 to 1. */
  coverage: number;
  /** Some profiles stand for more than they have measured. */
  isEstimate: boolean;
  /** The range has too little data to be a baseline. */
  isSparse: boolean;
}

export interface SeriesSummary extends Summary {
  /** The part of the whole selection, from 0 to 1. */
  share: number;
  /** The rate or level, times seconds. */
  amount: number;
  /** The part of the amount that is no estimate. */
  measuredAmount: number;
  /** The mean over the whole range. These means add up over groups. */
  rangeMean: number;
  /** The time in which any instance ran, and the length of the range as far as it can have data. */
  coveredSeconds: number;
  rangeSeconds: number;
  /** The data is so short for the range that it reads as an amount. Levels never do. */
  isShortRun: boolean;
  profiles: number;
  /** The running time of all instances together. */
  profiledSeconds: number;
  firstTime: number;
  lastTime: number;
  /** The highest value of the steps, and their standard deviation. */
  highest: number;
  deviation: number;
}

/** A step that has data. */
export interface Point {
  /** The start of the step. */
  time: number;
  value: number;
  instances: number;
  annotations: Annotation[];
  /** The id of the profile that adds most to the step; empty unless exemplars were asked for. */
  profile: string;
}

export interface Series {
  labels: Labels;
  summary: SeriesSummary;
  points: Point[];
  /** The latest value of a gauge, if it was asked for. A series that has stopped has none. */
  latest?: number | undefined;
  /** Is absent unless it was asked for. */
  bounds?: TrendBounds | undefined;
}

/** The bounds beyond which the server finds a series worth a look. */
export interface TrendBounds {
  /** The means of an earlier period from which the series has neither grown nor shrunk. */
  lowestBaseline: number;
  highestBaseline: number;
  /** It has stopped sending if it has no further profile by this time. */
  silentAfter: number;
}

/** An instance that steadily costs more than the others, in the time in which it ran beside them. */
export interface Outlier extends Period {
  label: string;
  name: string;
  /** Its cost, divided by the median of the others. */
  factor: number;
}

export interface Quantities {
  /** The type that was asked for. The server decides whether it is a rate or a level. */
  type: ProfileType;
  total: Series;
  /** The groups with the largest shares, the largest first. */
  groups: Series[];
  /** The number of all groups, listed or not. */
  totalGroups: number;
  /** The groups that are not listed, together. */
  rest: Series | undefined;
  /** The history of a function comes from summaries. */
  isEstimate: boolean;
  /** Empty unless they were asked for. The most recent is first. */
  outliers: Outlier[];
}

export function isIncomplete({ coverage }: Summary): boolean {
  return coverage > 0 && coverage < MIN_COVERAGE;
}

/** Time without data makes the mean over the range notably lower than that while the series ran. */
export function countsGaps({ isShortRun, rangeMean, mean }: SeriesSummary): boolean {
  return !isShortRun && rangeMean < MIN_COVERAGE * mean;
}

/** One profile in a range that is mostly empty, as a file is. It has no course over time, and no halves to compare. */
export const isOneProfile = ({ profiles, coverage }: SeriesSummary) => profiles === 1 && coverage < 0.5;

export function readSummary(value: unknown): SeriesSummary {
  const s = fields(value);
  return {
    mean: number(s.mean),
    perInstance: number(s.perInstance),
    instances: number(s.instances),
    coverage: number(s.coverage),
    share: number(s.share),
    amount: number(s.amount),
    measuredAmount: number(s.measuredAmount),
    isEstimate: number(s.measuredAmount) < MIN_MEASURED * number(s.amount),
    rangeMean: number(s.rangeMean),
    coveredSeconds: number(s.coveredSeconds),
    rangeSeconds: number(s.rangeSeconds),
    isShortRun: s.isShortRun === true,
    isSparse: s.isSparse === true,
    profiles: number(s.profiles),
    profiledSeconds: number(s.profiledSeconds),
    firstTime: number(s.firstTime),
    lastTime: number(s.lastTime),
    highest: number(s.highest),
    deviation: number(s.deviation),
    marks: list(s.marks, readMark),
  };
}

function readPoint(value: unknown): Point {
  const p = fields(value);
  return {
    time: number(p.timestamp),
    value: number(p.value),
    instances: number(p.instances),
    annotations: list(p.annotations, fields).map(({ key, value }) => ({ key: string(key), value: string(value) })),
    profile: string(fields(p.exemplar).profileId),
  };
}

function readBounds(value: unknown): TrendBounds {
  const b = fields(value);
  return {
    lowestBaseline: number(b.lowestBaseline),
    highestBaseline: number(b.highestBaseline),
    silentAfter: number(b.silentAfter),
  };
}

export function readSeries(value: unknown): Series {
  const s = fields(value);
  return {
    labels: labels(s.labels),
    summary: readSummary(s.summary),
    points: list(s.points, readPoint),
    latest: s.latest === undefined ? undefined : number(s.latest),
    bounds: s.trendBounds === undefined ? undefined : readBounds(s.trendBounds),
  };
}

export function readOutlier(value: unknown): Outlier {
  const { label, name, factor, start, end } = fields(value);
  return { label: string(label), name: string(name), factor: number(factor), start: number(start), end: number(end) };
}

export function readQuantities(type: ProfileType, value: unknown): Quantities {
  const answer = fields(value);
  return {
    type: { ...type, cumulative: answer.kind !== 'QUANTITY_KIND_LEVEL' },
    total: readSeries(answer.total),
    groups: list(answer.groups, readSeries),
    totalGroups: number(answer.totalGroups),
    rest: answer.rest ? readSeries(answer.rest) : undefined,
    isEstimate: answer.isEstimate === true,
    outliers: list(answer.outliers, readOutlier),
  };
}
