/** `api/v1/lines`: the cost of one function by source line. The values are sums, or the means of a gauge. */

import type { Build, LineReport, SourceFile, SourceLine } from './answers';

/** The file names that profilers write for an unknown file. */
const NO_FILE = new Set(['Unknown', '<unknown>', '??']);
const SHORT_HASH = 10;
const SEPARATOR = ' · ';

export interface BuildCost extends Build {
  /** Differs from the titles of the other builds. */
  title: string;
}

export interface Lines extends LineReport {
  builds: BuildCost[];
}

/** Addresses are made from labels, which any client can set. */
export function webAddress(url: string | undefined): string | undefined {
  return url && /^https?:\/\//i.test(url) ? url : undefined;
}

function readFile({ file, url, lines, ...others }: SourceFile): SourceFile {
  return {
    ...others,
    file: file && NO_FILE.has(file) ? undefined : file,
    url: webAddress(url),
    lines: lines.map((line) => ({ ...line, url: webAddress(line.url) })),
  };
}

const shortened = (text: string) => (/^[0-9a-f]+$/i.test(text) ? text.slice(0, SHORT_HASH) : text);

export function readLines(answer: LineReport): Lines {
  const severalServices = new Set(answer.builds.map(({ service }) => service)).size > 1;
  const uses = new Map<string, number>();
  const builds = answer.builds.map((build) => {
    const { service, version = '', gitRef = '', buildIds } = build;
    const revision = [version, gitRef === `v${version}` ? '' : gitRef, buildIds[0] ?? ''].map(shortened);
    const parts = new Set([severalServices ? service : '', ...revision].filter(Boolean));
    const title = [...parts].join(SEPARATOR) || 'without a version';
    const use = (uses.get(title) ?? 0) + 1;
    uses.set(title, use);
    return { ...build, title: use > 1 ? `${title} (${use})` : title, files: build.files.map(readFile) };
  });
  return { ...answer, builds };
}

/** Finds the version of a build that was chosen by its title, or while only its version was known. */
export function unreadVersionOf({ unreadVersions }: Lines, chosen: string): string | undefined {
  const parts = chosen.split(SEPARATOR);
  return unreadVersions?.find(({ version }) => version === chosen || parts.includes(shortened(version)))?.version;
}

/** Adds the builds of a version that a report has left unread. */
export function withVersion(lines: Lines, version: string, { builds, functionsOnly }: Lines): Lines {
  return readLines({
    ...lines,
    builds: [...lines.builds, ...builds],
    unreadVersions: lines.unreadVersions?.filter((one) => one.version !== version),
    functionsOnly: lines.functionsOnly || functionsOnly,
  });
}

/** The known line with the largest total. */
export function mostExpensive(lines: readonly SourceLine[]): number | undefined {
  return lines.filter(({ line }) => line > 0).sort((a, b) => b.total - a.total)[0]?.line;
}
