import { expect, test } from 'vitest';
import { CallQueue, type Priority } from './queue';

/** Calls that end when the test says so. */
class Calls {
  private readonly queue = new CallQueue();
  private readonly open = new Map<string, () => void>();

  ask(name: string, priority: Priority, signal?: AbortSignal): Promise<void> {
    return this.queue.run(priority, () => new Promise((end) => this.open.set(name, end)), signal);
  }

  /** Ends some calls, and returns those that run afterwards. */
  async after(...ended: string[]): Promise<string[]> {
    for (const name of ended) {
      this.open.get(name)?.();
      this.open.delete(name);
    }
    await new Promise((done) => setTimeout(done));
    return [...this.open.keys()];
  }
}

test('three main calls run at a time, and then two of side panels', async () => {
  const calls = new Calls();
  for (const name of ['x', 'y', 'z']) calls.ask(name, 'side');
  for (const name of ['a', 'b', 'c', 'd']) calls.ask(name, 'main');
  expect(await calls.after()).toEqual(['a', 'b', 'c']);
  expect(await calls.after('a', 'b', 'c')).toEqual(['d']);
  expect(await calls.after('d')).toEqual(['x', 'y']);
  calls.ask('e', 'main');
  expect(await calls.after()).toEqual(['x', 'y', 'e']);
  expect(await calls.after('x', 'e')).toEqual(['y', 'z']);
});

test('a call that is cancelled while it waits is never sent', async () => {
  const calls = new Calls();
  const controller = new AbortController();
  calls.ask('graph', 'main');
  const advice = calls.ask('advice', 'side', controller.signal);
  expect(await calls.after()).toEqual(['graph']);
  controller.abort();
  await expect(advice).rejects.toMatchObject({ name: 'AbortError' });
  expect(await calls.after('graph')).toEqual([]);
});

test('a call that fails frees its slot', async () => {
  const queue = new CallQueue();
  await expect(queue.run('main', () => Promise.reject(new Error('refused')))).rejects.toThrow('refused');
  expect(await queue.run('side', async () => 'sent')).toBe('sent');
});
