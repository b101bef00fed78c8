/** `api/v1/source` and `api/v1/commits`: the text of a profiled file, and the commits between two selections. */

import type { Absence, CommitReport, Commits, SourceAnswer, SourceFile } from './answers';
import type { Client } from './client';
import { type BuildCost, webAddress } from './lines';
import type { Selection } from './querier';

export interface Source {
  path: string;
  /** With the folder, if the text is from one. */
  fullPath: string;
  /** The origin of the text, in words. */
  origin: string;
  /** The page of the file. */
  url: string | undefined;
  lines: string[];
}

export interface FoundSource {
  source?: Source;
  absence?: Absence;
}

export function sourceAddress(name: string, build: BuildCost, { file = '', lines }: SourceFile): string {
  const { repository = '', gitRef = '', rootPath = '' } = build;
  const buildId = build.buildIds[0] ?? '';
  const line = String(Math.max(0, ...lines.map((one) => one.line)));
  return `api/v1/source?${new URLSearchParams({ file, function: name, line, repository, gitRef, rootPath, buildId })}`;
}

export async function loadSource(client: Client, address: string, signal: AbortSignal): Promise<FoundSource> {
  const answer = await client.json<SourceAnswer>(address, signal);
  if ('absent' in answer) return { absence: answer.absent };
  const { path, repository = '', commit, url, text } = answer.source;
  // The server sends a line feed wherever the language of the file ends a line.
  const lines = text.replace(/\r?\n$/, '').split(/\r?\n/);
  const place = repository ? `From ${repository}` : 'From debuginfod';
  const origin = commit ? `${repository} at ${commit.slice(0, 10)}` : place;
  const fullPath = repository && !commit ? `${repository}/${path}` : path;
  return { source: { path, fullPath, origin, url: webAddress(url), lines } };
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
  const { commits } = await client.json<CommitReport>(address, signal);
  return webAddress(commits?.url) ? commits : null;
}
