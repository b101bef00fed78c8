import { useEffect, useMemo } from 'preact/hooks';
import type { Selection } from '../api/querier';
import { querier, tenant } from './session';

/** Each lookup is a query, so a pointer that only passes a frame starts none. */
const REST_MS = 500;

export interface Files {
  /** Is empty unless the file of the function has been found. */
  of(name: string): string;
  /** Looks up the file of a function unless another call follows soon, and then calls `done`. */
  find(name: string | undefined, done: () => void): void;
}

/** The source files of functions. The list of all functions has a file only where it tells namesakes apart. */
export function useFiles(selection: Selection | undefined): Files {
  const files = useMemo((): Files => {
    const known = new Map<string, string>();
    let running: AbortController | undefined;
    return {
      of: (name) => known.get(name) ?? '',
      find(name, done) {
        running?.abort();
        if (!selection || name === undefined || known.has(name)) return;
        running = new AbortController();
        const { signal } = running;
        const ask = async () => {
          // A tooltip is complete enough without its file.
          const lines = await querier.lines(selection, name, signal).catch(() => undefined);
          if (!lines) return;
          known.set(name, lines.builds[0]?.files[0]?.file ?? '');
          done();
        };
        setTimeout(() => signal.aborted || ask(), REST_MS);
      },
    };
  }, [tenant.value, JSON.stringify(selection)]);
  useEffect(() => () => files.find(undefined, () => {}), [files]);
  return files;
}
