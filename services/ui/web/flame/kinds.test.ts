import { expect, test } from 'vitest';
import { codeByName } from './kinds';

test('the most expensive kind of the functions with one name is that of their frames', () => {
  const functions = [
    { name: 'encode', kind: 'own', file: 'video.py', total: 99 },
    { name: 'run', kind: 'dependency', file: 'uvicorn/main.py', total: 5 },
    { name: 'run', kind: 'own', file: 'jobs.py', total: 4 },
    { name: 'run', kind: 'own', file: 'web.py', total: 3 },
    { name: 'encode', kind: 'dependency', file: 'yaml/dump.py', total: 1 },
    { name: 'get', kind: 'dependency', file: 'queue.py', total: 9 },
    { name: 'get', kind: 'own', file: 'web.py', total: 2 },
    { name: 'other', kind: '', file: '', total: 1 },
  ].map((one) => ({ ...one, library: '' }));
  expect(Object.fromEntries(codeByName(functions))).toEqual({
    encode: { kind: 'own', library: '', file: 'video.py' },
    run: { kind: 'own', library: '', file: 'jobs.py' },
    get: { kind: 'dependency', library: '', file: 'queue.py', hidesOwn: true },
  });
});
