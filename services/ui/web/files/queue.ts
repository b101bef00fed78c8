/** Uploads files one after the other. The queue and its outcomes last while the user looks at other pages. */

import { signal } from '@preact/signals';
import type { Adhoc } from '../api/adhoc';
import { fitted } from '../api/large-file';
import { tenant } from '../state/session';

export interface Attempt {
  file: File;
  /** Neither is set while the file waits. */
  id?: string;
  error?: Error;
}

export const isWaiting = ({ id, error }: Attempt) => id === undefined && error === undefined;

/** The files of the last choice, and of those that were made while it was uploaded. */
export const attempts = signal<readonly Attempt[]>([]);

let last: Promise<unknown> = Promise.resolve();

async function attempt(adhoc: Adhoc, file: File, chosenTenant: string): Promise<Attempt> {
  try {
    const sent = await fitted(file);
    if (tenant.value !== chosenTenant) throw new Error('Another tenant was chosen before its upload.');
    return { file, id: await adhoc.upload(sent) };
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    return { file, error: new Error(`${file.name} was not stored: ${reason.replace(`${file.name}: `, '')}`) };
  }
}

/** Resolves when each file is stored or has its error. */
export async function enqueue(adhoc: Adhoc, files: readonly File[]) {
  const chosenTenant = tenant.value;
  const added = files.map((file): Attempt => ({ file }));
  attempts.value = [...(attempts.value.some(isWaiting) ? attempts.value : []), ...added];
  for (const waiting of added) {
    last = last.then(async () => {
      const done = await attempt(adhoc, waiting.file, chosenTenant);
      attempts.value = attempts.value.map((one) => (one === waiting ? done : one));
    });
  }
  await last;
}
