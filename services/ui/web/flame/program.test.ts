import { expect, test } from 'vitest';
import { nameOf } from './graph';
import type { Code } from './kinds';
import { programThread } from './program';
import { graphOf, type Stacks } from './stacks.fixture';

function codeOf(name: string): Code {
  const [library = ''] = name.split('.');
  return { kind: library === 'tsc' ? 'own' : 'runtime', library, file: '' };
}

function threadOf(stacks: Stacks) {
  const graph = graphOf(stacks);
  const node = programThread(graph, codeOf);
  return node > 0 ? nameOf(graph, node) : undefined;
}

const PROGRAM = { 'libc.start;v8.Call;tsc.check;v8.LoadIC': 40, 'libc.start;v8.Compile': 5 };

test('the thread of the program is found beside large threads of V8', () => {
  expect(threadOf({ ...PROGRAM, 'libc.clone;v8.Optimize': 55 })).toBe('libc.start');
});

test('small threads of V8, the collector of Go and a second thread of the program stay in sight', () => {
  expect(threadOf({ ...PROGRAM, 'libc.clone;v8.Optimize': 15 })).toBeUndefined();
  expect(threadOf({ ...PROGRAM, 'runtime.gcBgMarkWorker': 55 })).toBeUndefined();
  expect(threadOf({ ...PROGRAM, 'libc.clone;v8.Optimize': 55, 'libc.clone;tsc.emit': 20 })).toBeUndefined();
  expect(threadOf({ 'libc.clone;v8.Optimize': 55 })).toBeUndefined();
});
