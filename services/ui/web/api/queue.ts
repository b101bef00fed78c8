/** Limits the concurrent calls of a page, and sends those of its main content first. */

/** A server has four query slots by default, so one stays free for other users. */
const MOST_RUNNING = 3;
/** Side panels leave room for the next action of the user. */
const MOST_RUNNING_SIDE = 2;

export type Priority = 'main' | 'side';

interface Call {
  priority: Priority;
  start(): void;
}

export class CallQueue {
  /** A component cancels its call before it makes the next, so this has at most the calls of one page. */
  private readonly waiting = new Set<Call>();
  private readonly running = new Set<Call>();

  /** A call that is cancelled while it waits is never sent. */
  async run<T>(priority: Priority, send: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    const call: Call = { priority, start: () => {} };
    try {
      await new Promise<void>((start, fail) => {
        call.start = start;
        signal?.addEventListener('abort', () => fail(signal.reason), { once: true });
        this.waiting.add(call);
        // All components of one rendering ask before the first call is chosen.
        queueMicrotask(() => this.startCalls());
      });
      return await send();
    } finally {
      this.waiting.delete(call);
      this.running.delete(call);
      this.startCalls();
    }
  }

  private startCalls() {
    const hasMain = [...this.running, ...this.waiting].some(({ priority }) => priority === 'main');
    const limit = hasMain ? MOST_RUNNING : MOST_RUNNING_SIDE;
    for (const call of this.waiting) {
      if (this.running.size >= limit) return;
      if (hasMain && call.priority === 'side') continue;
      this.waiting.delete(call);
      this.running.add(call);
      call.start();
    }
  }
}
