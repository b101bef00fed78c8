/** The selection that a page shows, as it stands in the address. */

import { type FrameFilter, type Selection, typeFields } from '../api/querier';
import type { ProfileType } from '../query/profile-type';
import { formatQuery, formatSelector, type Matcher, type Operator, parseQuery } from '../query/selector';
import type { Range } from '../query/time';
import { location } from './location';

const SERVICE = 'service_name';

/** A query with its service apart from the other labels. */
export interface Choice {
  type: string;
  service: string;
  matchers: Matcher[];
}

/** Reads the canonical form. A page is shown only when its address has no other text. */
export function readQuery(text: string | null): Choice {
  const query = parseQuery(text ?? '') ?? { type: '', matchers: [] };
  const isService = (m: Matcher) => m.name === SERVICE && m.op === '=';
  const service = query.matchers.find(isService);
  const matchers = query.matchers.filter((m) => m !== service);
  return { type: query.type, service: service?.value ?? '', matchers };
}

export function allMatchers({ service, matchers }: Choice): Matcher[] {
  return service ? [{ name: SERVICE, op: '=', value: service }, ...matchers] : matchers;
}

export function writeQuery(choice: Choice): string {
  return formatQuery({ type: choice.type, matchers: allMatchers(choice) });
}

/** The choice narrowed by one label. Other conditions on that label stay, so that `!=` means the rest of the choice. */
export function withLabel(choice: Choice, name: string, op: Operator, value: string): Choice {
  if (name === SERVICE && op === '=') return { ...choice, service: value };
  const others = choice.matchers.filter((m) => m.name !== name || m.op !== '=');
  return { ...choice, matchers: [...others, { name, op, value }] };
}

/** The parameters beside `query` that a link must keep, so that the next page shows the same samples. */
export function carriedParams(): Record<string, string[]> {
  const names = ['from', 'until', 'tenant', 'utc', 'keep', 'hide', 'stacks', 'profile', 'span', 'trace'];
  return Object.fromEntries(names.map((name) => [name, location.value.params.getAll(name)]));
}

/** Functions that stacks must or must not hold; `/…/` is a regular expression. */
export function frameFilter(params: URLSearchParams): FrameFilter {
  const regex = (text: string) => text.length > 2 && text.startsWith('/') && text.endsWith('/');
  const split = (all: string[]) => ({
    plain: all.filter((one) => !regex(one)),
    patterns: all.filter(regex).map((one) => one.slice(1, -1)),
  });
  const keep = split(params.getAll('keep'));
  const hide = split(params.getAll('hide'));
  return { include: keep.plain, exclude: hide.plain, includeRegex: keep.patterns, excludeRegex: hide.patterns };
}

export function selectionOf(choice: Choice, type: ProfileType, range: Range, params?: URLSearchParams): Selection {
  const ids = (name: string) => (params?.getAll(name) ?? []).flatMap((text) => text.split(/[\s,]+/)).filter(Boolean);
  return {
    ...typeFields(type),
    selector: formatSelector(allMatchers(choice)),
    range,
    ...(params && {
      filter: frameFilter(params),
      profiles: ids('profile'),
      spans: ids('span'),
      traces: ids('trace'),
    }),
  };
}
