/** The source text of the demo's own code, which no repository serves. */

import type { Source } from '../api/source';
import { DEMO_SERVICES } from './fleet';

export async function sourceOfDemo(service: string, file: string): Promise<Source | undefined> {
  if (!DEMO_SERVICES.includes(service)) return undefined;
  const texts: Record<string, string> = (await import('./source.json')).default;
  const text = Object.hasOwn(texts, file) ? texts[file] : undefined;
  if (text === undefined) return undefined;
  return { path: file, fullPath: file, origin: 'From the demo', url: undefined, lines: text.trimEnd().split('\n') };
}
