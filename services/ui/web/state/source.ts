/** Loads the source text of a file. */

import type { SourceFile } from '../api/answers';
import type { BuildCost } from '../api/lines';
import { type FoundSource, loadSource, sourceAddress } from '../api/source';
import { sourceOfDemo } from '../demo/source';
import { loadCode } from './code';
import { type Loaded, useLoad } from './load';
import { client, tenant } from './session';

/** The text of one build is dropped as soon as another one is shown, so that it never stands beside foreign costs. */
export function useSource(name: string, build: BuildCost, file: SourceFile): Loaded<FoundSource> {
  const address = sourceAddress(name, build, file);
  const isWanted = Boolean(file.file) && file.lines.some(({ line }) => line > 0);
  const subject = `${tenant.value} ${sourceAddress(name, build, { ...file, lines: [] })} ${isWanted}`;
  return useLoad(
    isWanted ? address : undefined,
    async (signal) => {
      const answer = await loadSource(client, address, signal);
      const source =
        answer.source ?? (await loadCode('demo source', () => sourceOfDemo(build.service ?? '', file.file ?? '')));
      return source ? { source } : answer;
    },
    subject,
    { timeless: true },
  );
}
