/** What the server notes on profiles that it kept although it refused or dropped others like them. */

import { fields, number, string } from '../api/decode';
import { formatShare } from './units';

export interface Annotation {
  key: string;
  /** JSON. */
  value: string;
}

function body(value: string): Record<string, unknown> {
  try {
    return fields(fields(JSON.parse(value)).body);
  } catch {
    return {};
  }
}

/** The annotation as a sentence. */
export function describeAnnotation({ key, value }: Annotation): string {
  const facts = body(value);
  if (key === 'pyroscope.ingest.sampled') {
    const source = fields(facts.source);
    const group = string(source.usageGroup);
    return `Sampled: ${formatShare(number(source.probability), 1)} of the profiles${group && ` of ${group}`} are kept.`;
  }
  if (key === 'pyroscope.ingest.throttled') {
    const group = string(facts.usageGroup);
    const limit = `${number(facts.periodLimitMb)} MB a ${string(facts.periodType) || 'period'}`;
    const kept = `${number(facts.samplingRequests)} pushes every ${number(facts.samplingPeriodSec)} s are kept`;
    return `Throttled: the quota of ${limit}${group && ` for ${group}`} is used up; ${kept}.`;
  }
  if (key === 'flamestore.ingest.refused') return 'Refused: the server has refused other profiles. Status says why.';
  return key;
}
