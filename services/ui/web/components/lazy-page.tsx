import type { ComponentType } from 'preact';
import { useCode } from '../state/code';
import { Answer } from './notices';

/** A page whose code is no part of the first load. */
export function LazyPage({ name, load }: { name: string; load(): Promise<ComponentType> }) {
  const code = useCode(name, async () => ({ Page: await load() }));
  return code.data ? <code.data.Page /> : <Answer of={code}>{() => null}</Answer>;
}
