import { ApiError } from '../api/client';
import type { Period } from '../query/time';

/** Loads `wide`, or the period `exact` if the server refuses that: it may exceed the tenant's `max_query_length`. */
export async function loadWidened<P extends Period, T>(wide: P, exact: Period, load: (period: P) => Promise<T>) {
  try {
    return await load(wide);
  } catch (error) {
    const { start, end } = exact;
    const isLonger = wide.end - wide.start > end - start;
    if (isLonger && error instanceof ApiError && error.status === 400) return load({ ...wide, start, end });
    throw error;
  }
}
