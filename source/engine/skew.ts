import type { ClockSkew } from './types.ts';

const sampleCount = 3;

/** Measures clock skew at the midpoint of the fastest of three requests. `time` fetches the remote clock in epoch ms. */
export async function measureClockSkew(time: () => Promise<number>): Promise<ClockSkew> {
  let best: ClockSkew = { ms: 0, halfTripMs: Number.POSITIVE_INFINITY };
  for (let attempt = 0; attempt < sampleCount; attempt++) {
    const sentAt = Date.now();
    const startedAt = performance.now();
    const remoteTime = await time();
    const halfTripMs = (performance.now() - startedAt) / 2;
    if (halfTripMs < best.halfTripMs) best = { ms: remoteTime - (sentAt + halfTripMs), halfTripMs };
  }
  return best;
}
