import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { ApiError, isUnreachable } from '../api/client';
import { type Loaded, partialAnswers } from '../state/load';
import { identity } from '../state/session';

/** Advice for the user about an error. */
function advice(error: Error): string {
  if (!(error instanceof ApiError)) return '';
  if (error.status === 401 && !identity.value.method)
    return 'Log in, or choose a tenant, with the button at the top right.';
  if (error.status === 429 || error.status === 503) return 'The server is busy. Try again in a moment.';
  if (error.status === 504) return 'Try a shorter time range, or more filters.';
  return '';
}

/** The parts of the page that could not reach the server. */
const unreached = signal<readonly { retry?: (() => void) | undefined }[]>([]);

/** The first part tells of a lost connection for all of them, and its button asks again for all. */
function LostConnection({ error, retry }: ProblemProps) {
  const own = useMemo<(typeof unreached.value)[number]>(() => ({}), []);
  own.retry = retry;
  useLayoutEffect(() => {
    unreached.value = [...unreached.value, own];
    return () => {
      unreached.value = unreached.value.filter((one) => one !== own);
    };
  }, []);
  const retryAll = () => {
    for (const one of unreached.value) one.retry?.();
  };
  return unreached.value[0] === own ? <Notice error={error} retry={retryAll} /> : null;
}

interface ProblemProps {
  error: Error;
  retry?: () => void;
}

export function Problem(props: ProblemProps) {
  return isUnreachable(props.error) && props.retry ? <LostConnection {...props} /> : <Notice {...props} />;
}

function Notice({ error, retry }: ProblemProps) {
  return (
    <div class="notice error" role="alert">
      <p>
        {error.message} {advice(error)}
      </p>
      {retry && (
        <button type="button" onClick={retry}>
          Try again
        </button>
      )}
    </div>
  );
}

/** One warning for all partial answers of a page. */
export function PartialAnswers() {
  const all = partialAnswers.value;
  if (all.length === 0) return null;
  const names = [...new Set(all.map(({ lacks }) => lacks))].filter(Boolean).join('; ');
  return (
    <p class="notice error" role="alert">
      This page is incomplete.{names && ` Missing: ${names}.`}
    </p>
  );
}

/** The running time of a query, with a button to cancel it; shown only if it takes a while. */
export function Progress({ cancel }: { cancel(): void }) {
  const [seconds, setSeconds] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setSeconds((s) => s + 1), 1000);
    return () => clearInterval(timer);
  }, []);
  return (
    <div class="progress" role="status">
      <span class="progress-bar" />
      {seconds > 0 && (
        <span class="progress-text">
          Querying for {seconds} s{' '}
          <button type="button" onClick={cancel}>
            Cancel
          </button>
        </span>
      )}
    </div>
  );
}

/** Shows an answer, marks it while a newer one is under way, and puts an error into words. */
export function Answer<T>({ of, children }: { of: Loaded<T>; children(data: T): ComponentChildren }) {
  return (
    <div class={of.stale || of.loading ? 'answer stale' : 'answer'} aria-busy={of.loading}>
      {of.loading && <Progress cancel={of.cancel} />}
      {of.error && <Problem error={of.error} retry={of.retry} />}
      {of.data !== undefined && <div class="answer-data">{children(of.data)}</div>}
      {of.data === undefined && of.loading && <div class="placeholder" />}
    </div>
  );
}
