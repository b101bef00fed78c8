import { expect, test } from 'vitest';
import { foldPerf, isPerf } from './perf-script';

const sample = (leaf: string, event = 'cpu-clock:pppH') =>
  `my shop 7 [001] 1.5: 250000 ${event}: \n\t1f ${leaf} (/srv/shop)\n\t20 main+0x1 (/srv/shop (deleted))\n\n`;

test('perf script is folded', async () => {
  const text = `# header\n${sample('f(int)+0x2').repeat(2)}${sample('[unknown]')}`;
  expect([isPerf(text), isPerf('main;work 1')]).toEqual([true, false]);
  expect(await foldPerf(new Blob([text]), 1000)).toBe('my shop;main;f(int) 2\nmy shop;main;shop+0x1f 1\n');
});

test('several events are roots, and a sample needs no stack', async () => {
  const file = new Blob([sample('f', 'cycles'), '  shop 7 1.6: 1 faults:  1f g+0x1 (/srv/shop)']);
  expect(await foldPerf(file, 1000)).toBe('cycles;my shop;main;f 1\nfaults;shop;g 1\n');
});

test('too many stacks keep their total and the heaviest one', async () => {
  const light = Array.from({ length: 500 }, (_, at) => sample(`f${at}`));
  const folded = await foldPerf(new Blob([sample('heavy').repeat(50), ...light]), 1000);
  const counts = Array.from(folded.matchAll(/ (\d+)\n/g), (match) => Number(match[1]));
  expect(folded.length).toBeLessThan(1000);
  expect(folded).toContain('my shop;main;heavy 50\n');
  expect(counts.reduce((sum, count) => sum + count)).toBe(550);
});
