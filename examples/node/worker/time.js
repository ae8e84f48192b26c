// Time in seconds, on a monotonic clock.
import { setTimeout } from 'node:timers/promises';

export const now = () => performance.now() / 1000;

/** @param {number} seconds */
export const interval = (seconds) => `${Math.ceil(1000 * seconds)} ms`;

/**
 * Waits, returning early if the signal is aborted.
 * @param {number} seconds @param {AbortSignal} [signal]
 */
export async function pause(seconds, signal) {
  if (seconds <= 0) return;
  try {
    await setTimeout(Math.ceil(1000 * seconds), undefined, { signal });
  } catch (error) {
    if (!signal?.aborted) throw error;
  }
}
