/** `api/v1/source` and `api/v1/commits`: the text of a profiled file, and the commits between two selections. */

import type { Client } from './client';
import { fields, string } from './decode';
import { type BuildCost, type FileCost, webAddress } from './lines';
import type { Selection } from './querier';

export interface Source {
  path: string;
  /** Where the text comes from, for people. */
  origin: string;
  /** The page of the file. */
  url: string | undefined;
  lines: string[];
}

export interface SourceAnswer {
  source?: Source;
  /** The reason is `off` if the tenant may read no source at all. */
  absence?: { reason: string; message: string };
}

export interface Commits {
  from: string;
  to: string;
  url: string;
}

export function sourceAddress(name: string, build: BuildCost, { file, lines }: FileCost): string {
  const { repository, gitRef, rootPath, buildId } = build;
  const line = String(Math.max(0, ...lines.map((one) => one.line)));
  return `api/v1/source?${new URLSearchParams({ file, function: name, line, repository, gitRef, rootPath, buildId })}`;
}

export async function loadSource(client: Client, address: string, signal: AbortSignal): Promise<SourceAnswer> {
  const answer = fields(await client.json(address, signal));
  if (!answer.source) {
    const { reason, message } = fields(answer.absent);
    return { absence: { reason: string(reason), message: string(message) } };
  }
  const { path, repository, commit, url, text } = fields(answer.source);
  // The server sends a line feed wherever the language of the file ends a line.
  const lines = string(text)
    .replace(/\r?\n$/, '')
    .split(/\r?\n/);
  const place = repository ? `From ${string(repository)}` : 'From debuginfod';
  const origin = commit ? `${string(repository)} at ${string(commit).slice(0, 10)}` : place;
  return { source: { path: string(path), origin, url: webAddress(url), lines } };
}

export function commitsAddress(left: Selection, right: Selection): string {
  const parameters = new URLSearchParams();
  for (const [side, { selector, range }] of Object.entries({ left, right })) {
    parameters.set(`${side}Query`, selector);
    parameters.set(`${side}From`, String(range.start));
    parameters.set(`${side}Until`, String(range.end - 1));
  }
  return `api/v1/commits?${parameters}`;
}

export async function loadCommits(client: Client, address: string, signal: AbortSignal): Promise<Commits | null> {
  const { from, to, url } = fields(fields(await client.json(address, signal)).commits);
  const page = webAddress(url);
  return page ? { from: string(from), to: string(to), url: page } : null;
}
