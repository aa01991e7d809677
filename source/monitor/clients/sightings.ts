import type { StrandedClient } from '../../stack/snapshot.ts';
import { strandedClientKey } from '../../stack/stranded.ts';
import type { LocatedClients } from './stranded-client-finder.ts';

/** How long to sample rapidly for a client that connects only briefly. */
export const rapidSamplingMs = 5_000;
/** The pause between rapid samples. It is random, so that the samples do not synchronize with a client's requests. */
export const rapidSamplingPauseMs = (): number => 10 + 20 * Math.random();

/** A client that tries each member in turn is seen at the leader at least as often, so this many in a row is not chance. */
const defaultMinSightings = 8;
const minSpanMs = 1_000;

type Tally = { readonly one: StrandedClient; readonly count: number; readonly first: number; readonly last: number };

export const isConnectedToLeader = (one: StrandedClient, following: LocatedClients['connectedToLeader']): boolean =>
  following.some((at) => at.client === one.client && at.system === one.system && at.leader === one.leader);

/**
 * Finds stranded clients that most samples miss. A pool that drops its connection after each error, as node-postgres
 * does, is connected for only a few milliseconds per request.
 */
export function createIntermittentClientDetector(minSightings = defaultMinSightings) {
  const tallies = new Map<string, Tally>();
  const followers = new Map<string, LocatedClients['connectedToLeader'][number]>();
  /** The keys of the tallies that were absent from at least one sample. */
  const brief = new Set<string>();
  const isConfirmed = ({ count, first, last }: Tally): boolean => count >= minSightings && last - first >= minSpanMs;
  return {
    /** Adds a sample. Returns its clients that were seen often at a former leader and never at the current one. */
    add({ stranded, connectedToLeader }: LocatedClients, now: number): readonly StrandedClient[] {
      for (const at of connectedToLeader) followers.set(`${at.system} ${at.leader} ${at.client}`, at);
      for (const one of stranded) {
        const { count = 0, first = now } = tallies.get(strandedClientKey(one)) ?? {};
        tallies.set(strandedClientKey(one), { one, count: count + 1, first, last: now });
      }
      const known = [...followers.values()];
      for (const [key, { one, last }] of tallies) {
        if (last < now) brief.add(key);
        if (isConnectedToLeader(one, known) || now - last >= rapidSamplingMs) tallies.delete(key);
      }
      return [...tallies.values()].filter((tally) => tally.last === now && isConfirmed(tally)).map(({ one }) => one);
    },
    /** The intermittently connected clients that have not yet been seen often enough. */
    unconfirmed: (): readonly StrandedClient[] =>
      [...tallies].flatMap(([key, tally]) => (brief.has(key) && !isConfirmed(tally) ? [tally.one] : [])),
  };
}
