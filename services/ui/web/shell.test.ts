import { expect, test } from 'vitest';
import { option, quoted } from './shell';

test('a text is one word of a shell, and no option', () => {
  expect(quoted("it's $(a)")).toBe(`'it'\\''s $(a)'`);
  expect(option('--tenant', 'a')).toBe("--tenant 'a'");
  expect(option('--tenant', '-a')).toBe("--tenant='-a'");
});
