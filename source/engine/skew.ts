import type { Skew } from './types.ts';

const asks = 3;

/** Measures clock skew at the midpoint of the fastest of three requests. `time` fetches the remote clock in epoch ms. */
export async function measureSkew(time: () => Promise<number>): Promise<Skew> {
  let best: Skew = { ms: 0, halfTripMs: Number.POSITIVE_INFINITY };
  for (let ask = 0; ask < asks; ask++) {
    const sentAt = Date.now();
    const startedAt = performance.now();
    const theirs = await time();
    const halfTripMs = (performance.now() - startedAt) / 2;
    if (halfTripMs < best.halfTripMs) best = { ms: theirs - (sentAt + halfTripMs), halfTripMs };
  }
  return best;
}
