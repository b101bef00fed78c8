import { expect, test } from 'vitest';
import { kindsByName } from './kinds';

test('the most expensive kind of the functions with one name is that of their frames', () => {
  const functions = [
    { name: 'encode', kind: 'own', total: 99 },
    { name: 'run', kind: 'dependency', total: 5 },
    { name: 'run', kind: 'own', total: 4 },
    { name: 'run', kind: 'own', total: 3 },
    { name: 'encode', kind: 'dependency', total: 1 },
    { name: 'other', kind: '', total: 1 },
  ];
  expect(Object.fromEntries(kindsByName(functions))).toEqual({ encode: 'own', run: 'own' });
});
