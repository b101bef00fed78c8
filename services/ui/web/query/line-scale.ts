/** Relates the stored sums of lines to the values of the graph. */

import type { Lines } from '../api/lines';
import { lineOf } from '../flame/names';

/**
 * The factor for stored sums, from the `total` that the graph has for `name`; undefined if the two cannot be compared.
 * A name with a line is only that line in the graph, whereas the listing has all lines of its function.
 */
export function lineScale(
  { builds, omittedBuilds, unreadVersions = [] }: Lines,
  name: string,
  total: number,
): number | undefined {
  const named = lineOf(name);
  const lines = builds.flatMap(({ files }) => files).flatMap((file) => file.lines);
  const parts = named === undefined ? [...builds, ...unreadVersions] : lines.filter(({ line }) => line === named);
  const stored = parts.map((part) => part.total).reduce((sum, value) => sum + value, 0);
  const lacksSome = omittedBuilds > 0 || (named !== undefined && unreadVersions.length > 0);
  return lacksSome || stored === 0 || total === 0 ? undefined : total / stored;
}
