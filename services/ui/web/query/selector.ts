/** The text language of queries, as the server reads it (`crates/model/src/query_text.rs`). No route returns the parts. */

import { isShortType } from './profile-type';
import { formatDuration, parseDuration } from './time';

export type Operator = '=' | '!=' | '=~' | '!~';
export const OPERATORS: readonly Operator[] = ['=', '!=', '=~', '!~'];

export interface Matcher {
  name: string;
  op: Operator;
  value: string;
}

export interface Query {
  /** The full id of a profile type, or a short word such as `cpu`; empty if the text names none. */
  type: string;
  matchers: Matcher[];
  /** The distance into the past, in milliseconds. */
  offset?: number;
}

export class BadQuery extends Error {}

const PLAIN_NAME = /^[a-zA-Z_][a-zA-Z0-9_]*$/;

function quote(text: string): string {
  return `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')}"`;
}

export function formatMatcher({ name, op, value }: Matcher): string {
  return `${PLAIN_NAME.test(name) ? name : quote(name)}${op}${quote(value)}`;
}

export function formatSelector(matchers: readonly Matcher[]): string {
  return `{${matchers.map(formatMatcher).join(', ')}}`;
}

const isFullType = (type: string) => type.includes(':');

/** Without a full type id, `service` and `type` are words of the language, so labels with these names are quoted. */
export function formatQuery({ type, matchers, offset }: Query): string {
  const parts = matchers.map((one) => {
    const text = formatMatcher(one);
    return isFullType(type) ? text : text.replace(/^(service|type)\b/, '"$1"');
  });
  return `${type}{${[...parts, ...(offset ? [`offset=${formatDuration(offset)}`] : [])].join(', ')}}`;
}

class Reader {
  at = 0;
  constructor(readonly text: string) {}

  space() {
    while (/\s/.test(this.text[this.at] ?? '')) this.at += 1;
  }

  take(token: string): boolean {
    this.space();
    if (!this.text.startsWith(token, this.at)) return false;
    this.at += token.length;
    return true;
  }

  word(pattern: RegExp): string | undefined {
    this.space();
    const sticky = new RegExp(pattern.source, 'y');
    sticky.lastIndex = this.at;
    const found = sticky.exec(this.text)?.[0];
    if (found) this.at += found.length;
    return found;
  }

  quoted(): string | undefined {
    this.space();
    const end = this.text[this.at];
    if (end !== '"' && end !== "'" && end !== '`') return undefined;
    let value = '';
    for (let i = this.at + 1; i < this.text.length; i += 1) {
      const c = this.text[i] ?? '';
      if (c === end) {
        this.at = i + 1;
        return value;
      }
      if (c === '\\' && end !== '`') {
        i += 1;
        const escaped = this.text[i] ?? '';
        value += { n: '\n', t: '\t', r: '\r' }[escaped] ?? escaped;
      } else {
        value += c;
      }
    }
    throw new BadQuery(`A quote is not closed: ${this.text.slice(this.at)}`);
  }

  get done(): boolean {
    this.space();
    return this.at >= this.text.length;
  }

  get rest(): string {
    return this.text.slice(this.at);
  }
}

function setType(query: Query, type: string) {
  if (query.type && query.type !== type) throw new BadQuery(`Name one profile type, not ${query.type} and ${type}.`);
  query.type = type;
}

/** Reads up to the closing brace. `literal` takes `service` and `type` as labels. */
function readBraces(reader: Reader, query: Query, literal: boolean) {
  while (!reader.take('}')) {
    if (reader.done) throw new BadQuery('The selector has no closing brace: }');
    const quotedName = reader.quoted();
    const name = quotedName ?? reader.word(/[^\s=!~{},"']+/);
    if (!name) throw new BadQuery(`A label name is expected at: ${reader.rest}`);
    const op = (['=~', '!~', '!=', '='] as const).find((o) => reader.take(o));
    if (!op) throw new BadQuery(`After ${name}, one of = != =~ !~ is expected.`);
    const quotedValue = reader.quoted();
    const value = quotedValue ?? reader.word(/[^\s{},"']+/);
    if (value === undefined) throw new BadQuery(`The value of ${name} is missing.`);
    const word = literal || quotedName ? '' : name;
    if (name === 'offset' && op === '=' && quotedValue === undefined) {
      const offset = parseDuration(value);
      if (offset === undefined || query.offset)
        throw new BadQuery('Write one offset, such as offset=30m or offset=7d.');
      query.offset = offset;
    } else if (op === '=' && (word === 'type' || word === '__profile_type__')) {
      setType(query, value);
    } else {
      query.matchers.push({ name: word === 'service' ? 'service_name' : name, op, value });
    }
    if (!reader.take(',') && !/^\s*\}/.test(reader.rest)) throw new BadQuery(`A comma is missing at: ${reader.rest}`);
  }
}

/** Reads `type{…}`, `{…}{…}`, conditions without braces, a type alone, or the name of a service. */
export function parseQuery(text: string): Query {
  const reader = new Reader(/^[^{]*[=~]/.test(text) ? `{${text}}` : text);
  const head = reader.word(/[^\s{}]+/) ?? '';
  const query: Query = { type: '', matchers: [] };
  const service = (value: string) => query.matchers.push({ name: 'service_name', op: '=', value });
  // Older servers have the service and the type in one name: `checkout.cpu{…}`.
  const [, name, word = ''] = /^([^:]+)\.(\w+)$/.exec(head) ?? [];
  if (head && reader.done && head.split(':').length < 5 && !isShortType(head)) {
    service(head.replace(/^(["'`])(.+)\1$/, '$2'));
  } else if (name && isShortType(word)) {
    service(name);
    query.type = word;
  } else {
    query.type = head;
  }
  while (reader.take('{')) readBraces(reader, query, isFullType(head));
  if (!reader.done) throw new BadQuery(`This cannot be read: ${reader.rest}`);
  return query;
}

/** Quoted text, or the word between two sides. */
const VERSUS = /"(?:\\.|[^"\\])*"|\B'(?:\\.|[^'\\])*'|`[^`]*`|(?<=[\s}])(vs)(?=[\s{])/g;

/** Reads one selection, or `baseline vs selection`. A side without a profile type has that of the other. */
export function parseQuestion(text: string): { baseline?: Query; selection: Query } {
  const at = [...text.matchAll(VERSUS)].find(([, word]) => word)?.index;
  if (at === undefined) return { selection: parseQuery(text) };
  const [left, right] = [text.slice(0, at).trim(), text.slice(at + 2).trim()];
  if (!left || !right) throw new BadQuery('A comparison needs a selection on both sides of "vs".');
  const [baseline, selection] = [parseQuery(left), parseQuery(right)];
  if (baseline.type && !isFullType(baseline.type + selection.type)) setType(selection, baseline.type);
  baseline.type ||= selection.type;
  selection.type ||= baseline.type;
  return { baseline, selection };
}
