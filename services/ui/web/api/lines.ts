/** `api/v1/lines`: the cost of one function by source line. All values are sums of the stored values. */

import { fields, list, number, string } from './decode';

/** The file names that profilers write for an unknown file. */
const NO_FILE = new Set(['Unknown', '<unknown>', '??']);
const SHORT_HASH = 10;

export interface LineCost {
  /** 0 for the samples whose line is unknown. */
  line: number;
  self: number;
  total: number;
  /** The line in its repository. */
  url: string | undefined;
}

export interface FileCost {
  /** Empty if it is unknown. */
  file: string;
  /** The first line of the function; 0 if it is unknown. */
  startLine: number;
  url: string | undefined;
  /** The file belongs to a standard library or a dependency. */
  external: boolean;
  lines: LineCost[];
}

export interface BuildCost {
  /** Differs from the titles of the other builds. */
  title: string;
  service: string;
  repository: string;
  gitRef: string;
  rootPath: string;
  buildId: string;
  total: number;
  files: FileCost[];
  omittedLines: number;
}

export interface Lines {
  /** The most expensive first. */
  builds: BuildCost[];
  omittedBuilds: number;
  /** The selection was too large to keep its lines. */
  functionsOnly: boolean;
}

/** Addresses are made from labels, which any client can set. */
export function webAddress(value: unknown): string | undefined {
  const url = string(value);
  return /^https?:\/\//i.test(url) ? url : undefined;
}

function readLine(value: unknown): LineCost {
  const l = fields(value);
  return { line: number(l.line), self: number(l.self), total: number(l.total), url: webAddress(l.url) };
}

function readFile(value: unknown): FileCost {
  const f = fields(value);
  const file = NO_FILE.has(string(f.file)) ? '' : string(f.file);
  return {
    file,
    startLine: number(f.startLine),
    url: webAddress(f.url),
    external: f.external === true,
    lines: list(f.lines, readLine),
  };
}

const shortened = (text: string) => (/^[0-9a-f]+$/i.test(text) ? text.slice(0, SHORT_HASH) : text);

export function readLines(body: unknown): Lines {
  const answer = fields(body);
  const all = list(answer.builds, fields);
  const severalServices = new Set(all.map(({ service }) => service)).size > 1;
  const uses = new Map<string, number>();
  const builds = all.map((b) => {
    const version = string(b.version);
    const gitRef = string(b.gitRef);
    const revision = [version, gitRef === `v${version}` ? '' : gitRef, list(b.buildIds, string)[0] ?? ''].map(
      shortened,
    );
    const parts = new Set([severalServices ? string(b.service) : '', ...revision].filter(Boolean));
    const title = [...parts].join(' · ') || 'without a version';
    const use = (uses.get(title) ?? 0) + 1;
    uses.set(title, use);
    return {
      title: use > 1 ? `${title} (${use})` : title,
      service: string(b.service),
      repository: string(b.repository),
      gitRef,
      rootPath: string(b.rootPath),
      buildId: list(b.buildIds, string)[0] ?? '',
      total: number(b.total),
      files: list(b.files, readFile),
      omittedLines: number(b.omittedLines),
    };
  });
  return { builds, omittedBuilds: number(answer.omittedBuilds), functionsOnly: answer.functionsOnly === true };
}

/** The known line with the largest total. */
export function mostExpensive(lines: readonly LineCost[]): number | undefined {
  return lines.filter(({ line }) => line > 0).sort((a, b) => b.total - a.total)[0]?.line;
}
