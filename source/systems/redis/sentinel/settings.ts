import type { StackState } from '../../kit/drills/types.ts';

export type SentinelTimeouts = { readonly downAfterMs: number; readonly failoverTimeoutMs: number };

/** The Sentinels' timeouts for the master, taking the longest where they differ. Null if no Sentinel reports them. */
export function longestSentinelTimeouts({ snapshot, report }: StackState): SentinelTimeouts | null {
  const masters = (snapshot.sentinel ?? []).flatMap((member) =>
    (member.reading.value?.masters ?? []).filter((master) => master.name === report.redis?.masterName).slice(0, 1),
  );
  if (masters.length === 0) return null;
  return {
    downAfterMs: Math.max(...masters.map((master) => master.downAfterMs)),
    failoverTimeoutMs: Math.max(...masters.map((master) => master.failoverTimeoutMs)),
  };
}
