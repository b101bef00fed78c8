import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ApiError, isOutage } from '../api/client';
import { type Loaded, partialAnswers } from '../state/load';
import { failedParts, retryFailedParts, useOutage } from '../state/outage';
import { identity } from '../state/session';

/** Advice for the user about an error. The server's messages about its limits have their own. */
function advice(error: Error): string {
  if (!(error instanceof ApiError) || isOutage(error)) return '';
  if (error.status === 401 && !identity.value.method)
    return 'Log in, or choose a tenant, with the button at the top right.';
  return error.status === 504 ? 'Try a shorter time range, or more filters.' : '';
}

interface ProblemProps {
  error: Error;
  retry?: (() => void) | undefined;
}

/** An error in the place of its part of the page. An outage goes to the banner, unless it has ended an action of the user. */
export function Problem({ error, retry }: ProblemProps) {
  useOutage(retry && error, () => retry?.());
  return retry && isOutage(error) ? null : <Notice error={error} retry={retry} />;
}

/** The one banner of a page for an outage. */
export function Outage() {
  const [first] = failedParts.value;
  const retry = () => {
    // The button disappears.
    document.getElementById('content')?.focus({ preventScroll: true });
    retryFailedParts();
  };
  return first ? <Notice error={first.error} retry={retry} /> : null;
}

export function Notice({ error, retry }: ProblemProps) {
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
