/** The canonical form of a query, `type{name="value", …}`, which the controls edit. The server reads all other texts. */

import { formatDuration } from './time';
import table from './types.json' with { type: 'json' };

export type Operator = '=' | '!=' | '=~' | '!~';
export const OPERATORS: readonly Operator[] = ['=', '!=', '=~', '!~'];

export interface Matcher {
  name: string;
  op: Operator;
  value: string;
}

export interface Query {
  /** The full id of a profile type, or a short type; empty if the text names none. */
  type: string;
  matchers: Matcher[];
  /** The distance into the past, in milliseconds. */
  offset?: number;
}

const PLAIN_NAME = /^[a-zA-Z_][a-zA-Z0-9_]*$/;

function quote(text: string): string {
  return `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')}"`;
}

export function formatMatcher({ name, op, value }: Matcher): string {
  return `${PLAIN_NAME.test(name) ? name : quote(name)}${op}${quote(value)}`;
}

export const isFullType = (type: string) => type.includes(':');

/** The words for profile types that an address keeps. The server says what they mean in a selection. */
export const SHORT_TYPES = table.words.map(({ word }) => word);

/** Without a full type id, these are words of the language, so labels with these names are quoted. */
const WORDS = ['service', 'type', '__profile_type__', '__name__'];

function formatLabel(matcher: Matcher): string {
  const text = formatMatcher(matcher);
  return WORDS.includes(matcher.name) ? text.replace(matcher.name, quote) : text;
}

/** A selector that can follow any type. */
export function formatSelector(matchers: readonly Matcher[]): string {
  return `{${matchers.map(formatLabel).join(', ')}}`;
}

export function formatQuery({ type, matchers, offset }: Query): string {
  const parts = matchers.map(isFullType(type) ? formatMatcher : formatLabel);
  return `${type}{${[...parts, ...(offset ? [`offset=${formatDuration(offset)}`] : [])].join(', ')}}`;
}

const QUOTED = String.raw`"(?:[^"\\]|\\["\\n])*"`;
const MATCHER = new RegExp(String.raw`\s*(\w+|${QUOTED})(=~|!~|!=|=)(${QUOTED})(?:,|$)`, 'gy');

const unquote = (text: string) =>
  text.startsWith('"') ? text.slice(1, -1).replace(/\\(.)/g, (_, c) => (c === 'n' ? '\n' : c)) : text;

/** Reads the canonical form. Any other text gives `undefined`. */
export function parseQuery(text: string): Query | undefined {
  if (text === '') return { type: '', matchers: [] };
  const [, type = '', inside] = /^((?:[^:{}]*:){4}[^{}]*|\w+)?\{(.*)\}$/s.exec(text) ?? [];
  if (inside === undefined || /^\s|\s$|\svs\s/.test(type)) return undefined;
  if (type && !isFullType(type) && !SHORT_TYPES.includes(type)) return undefined;
  const found = [...inside.matchAll(MATCHER)];
  if (found.map(([all]) => all).join('') !== inside) return undefined;
  if (!isFullType(type) && found.some(([, name = '']) => WORDS.includes(name))) return undefined;
  const matchers = found.map(([, name = '', op, value = '']) => ({
    name: unquote(name),
    op: op as Operator,
    value: unquote(value),
  }));
  return { type, matchers };
}
