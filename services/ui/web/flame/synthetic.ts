/** Made-up flame graphs for measurements. */

import type { Levels } from './graph';

const DEPTH = 32;

/** Numbers that are the same at each run. */
export function sequence(seed: number): () => number {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return state / 2 ** 32;
  };
}

/** A graph of so many nodes, with some wide frames and many narrow ones, as real ones have. */
export function synthetic(count: number): Levels {
  const random = sequence(7);
  const names = [
    'total',
    ...Array.from({ length: 4000 }, (_, i) => `example.com/app/module${i % 97}.(*Type${i % 13}).Method${i}`),
  ];
  const total = 1e12;
  const levels = [[0, total, total, 0]];
  let above = [{ x: 0, value: total }];
  let left = count - 1;
  for (let level = 1; level < DEPTH && left > 0; level += 1) {
    const share = Math.ceil(left / (DEPTH - level));
    const row: number[] = [];
    const next: typeof above = [];
    let end = 0;
    for (const [i, parent] of above.entries()) {
      const wanted = Math.min(Math.ceil((share - next.length) / (above.length - i)), 1 + Math.floor(random() * 8));
      let x = parent.x;
      let rest = parent.value;
      for (let child = 0; child < wanted && rest > 1; child += 1) {
        const value = Math.max(1, Math.floor(rest * (0.3 + 0.65 * random())));
        row.push(x - end, value, value, 1 + Math.floor(random() * (names.length - 1)));
        next.push({ x, value });
        x += value;
        end = x;
        rest -= value;
      }
      const parents = levels[level - 1] ?? [];
      parents[4 * i + 2] = rest;
    }
    left -= next.length;
    levels.push(row);
    above = next;
  }
  return { names, levels };
}
