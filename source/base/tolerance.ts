/** Tolerance is the largest k such that the system stays or becomes writable after any k members fail at once. */

export const majorityOf = (size: number): number => Math.floor(size / 2) + 1;

/** Returns how many votes can be lost before fewer than `needed` remain. */
export const spareVotes = (healthy: number, needed: number): number => Math.max(0, healthy - needed);

/** The parsed value of `synchronous_standby_names` (see the PostgreSQL documentation of that setting). */
export type SyncStandbyNames = Readonly<{ mode: 'off' | 'on' | 'quorum'; needed: number; names: readonly string[] }>;

/** Parses `a,b`, `2 (a,b)`, `FIRST 2 (a,b)`, `ANY 1 (a,"b c")`, `*` and the empty setting. */
export function parseSyncStandbyNames(setting: string): SyncStandbyNames {
  const text = setting.trim();
  if (text === '') return { mode: 'off', needed: 0, names: [] };
  const match = /^(?:(any|first)\s+)?(\d+)\s*\((.*)\)$/is.exec(text);
  const names = [...(match?.[3] ?? text).matchAll(/"((?:[^"]|"")*)"|[^,"\s]+/g)].map(
    (name) => name[1]?.replaceAll('""', '"') ?? name[0],
  );
  const mode = match?.[1]?.toLowerCase() === 'any' ? 'quorum' : 'on';
  return { mode, needed: match === null ? 1 : Number(match[2]), names };
}

/** The inputs that decide whether a Patroni cluster can elect a new leader. Only responsive members are counted. */
export type PatroniFailoverInputs = {
  readonly mode: 'off' | 'on' | 'quorum' | null;
  /** Failover candidates: streaming replicas that may be promoted and are within the lag limit. */
  readonly candidates: number;
  /** The number of candidates that are synchronous standbys. */
  readonly syncCandidates: number;
  /** In quorum mode: how many standbys must confirm a commit, and out of how many. */
  readonly quorum: { readonly needed: number; readonly of: number };
  /** Strict mode: the leader blocks writes while no synchronous standby is available. */
  readonly strict: boolean;
};

/**
 * Returns how many members a Patroni cluster can lose at once (Patroni docs, replication_modes.rst). In asynchronous
 * mode, any candidate can be promoted; in synchronous mode, only a sync standby can. In quorum mode, a candidate needs
 * `of - needed` other voters. In strict mode, one more standby must remain to confirm commits.
 */
export function patroniFailureTolerance(inputs: PatroniFailoverInputs): number {
  const { mode, candidates, syncCandidates, quorum, strict } = inputs;
  if (mode !== 'on' && mode !== 'quorum') return candidates;
  const elects = mode === 'on' ? syncCandidates : Math.min(syncCandidates, syncCandidates - quorum.of + quorum.needed);
  return Math.max(0, strict ? Math.min(elects, candidates - 1) : elects);
}
