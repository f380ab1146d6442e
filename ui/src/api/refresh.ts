/** A page waits this many times as long as a load took, so it keeps a server busy for at most a fiftieth of the time. */
const restFactor = 50;
const longestPauseMs = 120_000;

/** The pause before a query that reads the whole mesh is repeated: the usual one, or longer after a slow load. */
export function pauseAfter(loadMs: number, usualMs: number): number {
  return Math.max(usualMs, Math.min(loadMs * restFactor, longestPauseMs));
}
