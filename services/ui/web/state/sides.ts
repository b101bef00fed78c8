/**
 * The two selections of a comparison, as they stand in the address. The right side is what is judged: the selection of the
 * other pages, so that going to the comparison keeps it. The left side is its baseline: earlier, or with other labels.
 */

import { effect } from '@preact/signals';
import type { Selection } from '../api/querier';
import { haveOneQuery } from '../query/address';
import { type ProfileType, profileType } from '../query/profile-type';
import { formatMatcher, isFullType, type Matcher } from '../query/selector';
import { parseDuration, type Range, type Span, shift } from '../query/time';
import { href, location, set } from './location';
import { AUTO, PICK_AGAIN, pickedSides, withoutPicked } from './picked-sides';
import { allMatchers, type Choice, carriedParams, readQuery, selectionOf, writeQuery } from './selection';
import { utc } from './session';
import { now, type Resolved, span, tryResolve } from './time';

export interface Side {
  choice: Choice;
  span: Span;
  resolved: Resolved;
}

export interface Sides {
  left: Side;
  right: Side;
  /** Whether the baseline has labels of its own. */
  separate: boolean;
  /** The offset of the baseline: `previous`, `1d`, `7d`, `same`, `auto`; empty if its times are given. */
  against: string;
}

export const PREVIOUS = 'previous';
export const SAME = 'same';

function side(query: string | null, of: Span): Side {
  return { choice: readQuery(query), span: of, resolved: tryResolve(of) };
}

function earlier(of: Span, range: Range | undefined, against: string): Span {
  if (!range || against === SAME) return of;
  const by = against === PREVIOUS ? range.end - range.start : (parseDuration(against) ?? range.end - range.start);
  return shift(of, by, now.value, utc.value);
}

export function readSides(): Sides {
  const { params } = location.value;
  const rightSpan = {
    from: params.get('rightFrom') || span.value.from,
    until: params.get('rightUntil') || span.value.until,
  };
  const rightQuery = params.get('rightQuery') || params.get('query');
  const right = side(rightQuery, rightSpan);
  const given = params.get('leftFrom');
  const against = given ? '' : params.get('against') || PREVIOUS;
  const leftSpan = given
    ? { from: given, until: params.get('leftUntil') || 'now' }
    : earlier(rightSpan, right.resolved.range, against);
  const leftQuery = params.get('leftQuery');
  return { left: side(leftQuery || rightQuery, leftSpan), right, separate: Boolean(leftQuery), against };
}

/** Swaps two sides that differ only in time if the baseline is the later one, so that an incident is no improvement. */
export function keepEarlierSideFirst() {
  effect(() => {
    if (!['diff', 'compare'].includes(location.value.page)) return;
    const { left, right } = readSides();
    const before = left.resolved.range;
    const after = right.resolved.range;
    const isLater = before && after && before.start > after.start && before.end > after.end;
    if (!isLater || !haveOneQuery(location.value.params)) return;
    const { from: leftFrom, until: leftUntil } = right.span;
    set({ ...left.span, leftFrom, leftUntil, rightFrom: null, rightUntil: null }, 'replace');
  });
}

/** The profiles of a side: of the full id that it names, else of `type`. `undefined` if something of it is missing or wrong. */
export function selectionOfSide({ choice, resolved }: Side, type: ProfileType): Selection | undefined {
  const own = isFullType(choice.type) ? profileType(choice.type) : type;
  return resolved.range && own.id ? selectionOf(choice, own, resolved.range, location.value.params) : undefined;
}

/**
 * The address of one function over the time of both sides. It has a line for each value of the label in which the sides
 * differ, or else for each version.
 */
export function overTimeAddress(
  { left, right }: Sides,
  type: string,
  fn: string,
  versionLabel: string | undefined,
): string {
  const before = allMatchers(left.choice);
  const after = allMatchers(right.choice);
  const isIn = (all: readonly Matcher[], one: Matcher) => all.map(formatMatcher).includes(formatMatcher(one));
  const matchers = after.filter((one) => isIn(before, one));
  const differing = [...after, ...before].find((one) => !isIn(matchers, one));
  const a = left.resolved.range;
  const b = right.resolved.range;
  const carried = carriedParams();
  return href('explore', {
    ...carried,
    query: writeQuery({ type, service: '', matchers }),
    from: (a && b && a.start < b.start ? left : right).span.from,
    until: (a && b && a.end > b.end ? left : right).span.until,
    keep: [...new Set([...(carried.keep ?? []), fn])],
    group: differing?.name ?? versionLabel,
  });
}

/** The parameters that compare the second half of the data with the first. */
export function halvesOf({ firstTime, lastTime }: { firstTime: number; lastTime: number }) {
  const middle = String(Math.round((firstTime + lastTime) / 2));
  return { leftFrom: String(firstTime), leftUntil: middle, from: middle, until: String(lastTime) };
}

/** The selection without the conditions that only tell its two sides apart, such as their versions. */
function sharedChoice({ left, right }: Sides): Choice {
  const ofLeft = left.choice.matchers;
  const differs = (one: Matcher) =>
    ofLeft.some(({ name }) => name === one.name) && !ofLeft.map(formatMatcher).includes(formatMatcher(one));
  return { ...right.choice, matchers: right.choice.matchers.filter((one) => !differs(one)) };
}

/** Makes the baseline the same selection at another time, or lets the page pick it. That ends a comparison of two values. */
export function compareWith(against: string) {
  const sides = readSides();
  const endsLabels = sides.separate && !pickedSides() && (sides.against === SAME || against === AUTO);
  set({
    ...(against === AUTO ? PICK_AGAIN : withoutPicked()),
    ...(endsLabels && { query: writeQuery(sharedChoice(sides)), leftQuery: null, rightQuery: null }),
    against: against === PREVIOUS ? null : against,
    leftFrom: null,
    leftUntil: null,
  });
}

interface SideChanges {
  choice?: Choice;
  span?: Span;
  /** The time that the timeline goes on showing. */
  within?: string;
}

export function setSide(which: 'left' | 'right', { choice, span, within }: SideChanges) {
  const common = { picked: null, ...(within && { within }) };
  if (which === 'left') {
    set({
      ...common,
      ...(choice && { leftQuery: writeQuery(choice) }),
      ...(span && { leftFrom: span.from, leftUntil: span.until }),
    });
    return;
  }
  set({
    ...common,
    ...(choice && { query: writeQuery(choice), rightQuery: null }),
    ...(span && { from: span.from, until: span.until, rightFrom: null, rightUntil: null }),
  });
}
