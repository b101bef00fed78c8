/** The spans of a selection, or the samples of one trace, span or profile. */

import type { Period } from '../query/time';
import type { SpanName, SpanReport, SpanRow } from './answers';
import type { Client } from './client';

export const serviceOf = ({ labels }: SpanRow) => labels.service_name ?? '';
export const nameOf = ({ labels }: SpanRow) => labels.span_name ?? '';

export const namesakesOf = (row: SpanRow, names: readonly SpanName[]) =>
  names.find(({ service, name }) => service === serviceOf(row) && name === nameOf(row));

export function loadSpans(
  client: Client,
  question: { query?: string; id?: string; limit: string },
  { start, end }: Period,
  signal: AbortSignal,
): Promise<SpanReport> {
  const parameters = new URLSearchParams({ ...question, from: String(start), until: String(end) });
  return client.json(`api/v1/spans?${parameters}`, signal);
}
