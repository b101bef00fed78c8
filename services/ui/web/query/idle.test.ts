import { expect, test } from 'vitest';
import { hasTypesOfGo } from './idle';

test('allocated objects alone do not make a JVM a Go program', () => {
  const both = ['process_cpu:cpu:nanoseconds:cpu:nanoseconds', 'memory:alloc_objects:count:space:bytes'];
  expect(hasTypesOfGo([...both, 'mutex:contentions:count:mutex:count'])).toBe(false);
  expect(hasTypesOfGo([...both, 'process_cpu:samples:count:cpu:nanoseconds'])).toBe(true);
});
