/** Loads the code that is no part of the first load. */

import { unreachable } from '../api/client';
import { type Loaded, useLoad } from './load';
import { client } from './session';

const failed = new Set<string>();

/**
 * A browser remembers a failed import until the page is loaded again, and after an upgrade the server has other files.
 * So a second failure loads the page again, as soon as the server answers.
 */
export async function loadCode<T>(name: string, load: () => Promise<T>): Promise<T> {
  try {
    return await load();
  } catch {
    if (failed.has(name)) {
      await client.text('');
      window.location.reload();
    }
    failed.add(name);
    throw unreachable('A part of this page could not be loaded.');
  }
}

export function useCode<T>(name: string, load: () => Promise<T>): Loaded<T> {
  return useLoad(name, () => loadCode(name, load), name, { timeless: true });
}
