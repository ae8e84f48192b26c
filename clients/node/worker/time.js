// Time in seconds, on a monotonic clock.
import { setTimeout } from 'node:timers/promises';

export const now = () => performance.now() / 1000;

/**
 * Rounds up to milliseconds. The unit is seconds, because PostgreSQL 14 rejects a field above 2^31.
 * @param {number} seconds
 */
export const interval = (seconds) => `${(Math.ceil(Math.round(1e6 * seconds) / 1000) / 1000).toFixed(3)} s`;

/** @param {number} seconds since 1970 */
export const fromEpoch = (seconds) => new Date(Math.floor(Math.round(1e6 * seconds) / 1000));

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
