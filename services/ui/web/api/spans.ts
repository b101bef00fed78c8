/** The spans of a selection, or the samples of one trace, span or profile. */

import { type ProfileType, profileType } from '../query/profile-type';
import type { Period } from '../query/time';
import type { Client } from './client';
import { fields, type Labels, list, number, string } from './decode';

const KINDS = ['trace', 'span', 'profile'] as const;

/** A span, or a whole profile, in one profile type. Ids that it lacks are empty. */
export interface SpanRow {
  type: ProfileType;
  span: string;
  trace: string;
  profile: string;
  labels: Labels;
  service: string;
  name: string;
  /** The starts of the first and the last profile that have the span. */
  first: number;
  last: number;
  value: number;
}

export interface Spans {
  /** What the id is. */
  kind: (typeof KINDS)[number] | undefined;
  /** The number of rows before the limit. */
  matched: number;
  /** Within a type, the largest is first. */
  rows: SpanRow[];
  names: SpanName[];
}

/** All spans of one name in one service. */
export interface SpanName {
  service: string;
  name: string;
  spans: number;
  total: number;
  /** Most of them have one sample or none, so that their mean is too high. */
  isUsualBelowSample: boolean;
}

export const namesakesOf = (row: SpanRow, names: readonly SpanName[]) =>
  names.find(({ service, name }) => service === row.service && name === row.name);

function readName(value: unknown): SpanName {
  const one = fields(value);
  return {
    service: string(one.service),
    name: string(one.name),
    spans: number(one.spans),
    total: number(one.total),
    isUsualBelowSample: one.isUsualBelowSample === true,
  };
}

export function readSpan(value: unknown): SpanRow {
  const row = fields(value);
  const labels = Object.fromEntries(Object.entries(fields(row.labels)).map(([name, text]) => [name, string(text)]));
  return {
    type: profileType(string(row.profileType)),
    span: string(row.spanId),
    trace: string(row.traceId),
    profile: string(row.profileId),
    labels,
    service: labels.service_name ?? '',
    name: labels.span_name ?? '',
    first: number(row.startMs),
    last: number(row.lastMs),
    value: number(row.value),
  };
}

export async function loadSpans(
  client: Client,
  question: { query?: string; id?: string; limit: string },
  { start, end }: Period,
  signal: AbortSignal,
): Promise<Spans> {
  const parameters = new URLSearchParams({ ...question, from: String(start), until: String(end) });
  const answer = fields(await client.json(`api/v1/spans?${parameters}`, signal));
  return {
    kind: KINDS.find((kind) => kind === answer.kind),
    matched: number(answer.matched),
    rows: list(answer.rows, readSpan),
    names: list(answer.names, readName),
  };
}
