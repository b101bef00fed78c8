/** The parts of a page that an outage has hit. One banner stands for all of them, also for those that show no errors. */

import { signal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { isOutage } from '../api/client';

interface FailedPart {
  error: Error;
  retry(): void;
}

export const failedParts = signal<readonly FailedPart[]>([]);

/** Lists a part while its error is an outage. */
export function useOutage(error: Error | undefined, retry: () => void) {
  const latest = useRef(retry);
  latest.current = retry;
  useLayoutEffect(() => {
    if (!error || !isOutage(error)) return;
    const own = { error, retry: () => latest.current() };
    failedParts.value = [...failedParts.value, own];
    return () => {
      failedParts.value = failedParts.value.filter((one) => one !== own);
    };
  }, [error]);
}

export function retryFailedParts() {
  // A load and the notice of its error are listed with the same error.
  const byError = new Map(failedParts.value.map((part) => [part.error, part]));
  for (const { retry } of byError.values()) retry();
}
