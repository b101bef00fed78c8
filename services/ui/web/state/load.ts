/** Asks the server for what a component shows, and keeps the old answer while the next one is under way. */

import { signal } from '@preact/signals';
import { useEffect, useRef, useState } from 'preact/hooks';
import { missing, priorities } from '../api/client';
import type { Priority } from '../api/queue';
import { useOutage } from './outage';
import { now } from './time';

export interface Loaded<T> {
  data: T | undefined;
  error: Error | undefined;
  loading: boolean;
  /** The data answers an earlier question. */
  stale: boolean;
  /** The server could not read everything. */
  partial: boolean;
  cancel(): void;
  retry(): void;
}

interface State<T> {
  key: string | undefined;
  subject: string;
  data: T | undefined;
  error: Error | undefined;
  loading: boolean;
  lacks?: string | undefined;
}

/** What is missing in each partial answer of the page. */
export const partialAnswers = signal<readonly { lacks: string }[]>([]);

/**
 * `key` names the question: a new one asks again, and `undefined` asks nothing. A refresh asks the same again.
 * An old answer is dropped when a new question fails, and at once when `subject` changes, such as the profile type.
 * An answer that is `timeless` is not refreshed, so a refresh cannot keep a slow one from arriving.
 * With the priority `side`, its calls wait until the main content of the page has arrived.
 */
export function useLoad<T>(
  key: string | undefined,
  ask: (signal: AbortSignal) => Promise<T>,
  subject = '',
  { timeless = false, priority = 'main' }: { timeless?: boolean; priority?: Priority } = {},
): Loaded<T> {
  const [state, setState] = useState<State<T>>({
    key: undefined,
    subject,
    data: undefined,
    error: undefined,
    loading: false,
  });
  const [attempt, setAttempt] = useState(0);
  const running = useRef<AbortController | undefined>(undefined);
  // The question is what `key` says; a new closure with the same key is the same question.
  const latest = useRef(ask);
  latest.current = ask;

  useEffect(() => {
    if (key === undefined) return;
    const controller = new AbortController();
    running.current = controller;
    priorities.set(controller.signal, priority);
    setState((s) => ({ ...s, loading: true, error: undefined }));
    latest.current(controller.signal).then(
      (data) => {
        if (controller.signal.aborted) return;
        setState({ key, subject, data, error: undefined, loading: false, lacks: missing.get(controller.signal) });
      },
      (error: unknown) => {
        if (controller.signal.aborted) return;
        setState((s) => ({ ...s, error: error instanceof Error ? error : new Error(String(error)), loading: false }));
      },
    );
    return () => controller.abort();
  }, [key, subject, attempt, timeless ? 0 : now.value]);

  const retry = () => setAttempt((n) => n + 1);
  useOutage(key === undefined ? undefined : state.error, retry);

  const outdated = state.key !== key;
  const data = state.subject !== subject || (outdated && state.error) ? undefined : state.data;
  const lacks = data === undefined || key === undefined ? undefined : state.lacks;
  useEffect(() => {
    if (lacks === undefined) return;
    const own = { lacks };
    partialAnswers.value = [...partialAnswers.value, own];
    return () => {
      partialAnswers.value = partialAnswers.value.filter((one) => one !== own);
    };
  }, [lacks]);
  return {
    data,
    partial: lacks !== undefined,
    error: state.error,
    // A question that was withdrawn never gets its answer.
    loading: state.loading && key !== undefined,
    stale: data !== undefined && outdated,
    cancel: () => {
      running.current?.abort();
      setState((s) => ({ ...s, loading: false, error: new Error('The query was cancelled.') }));
    },
    retry,
  };
}

const TYPING_MS = 250;

/** A text once it has stopped changing. */
export function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), TYPING_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}
