/** Writes through the client, and observes the stack during one sequence. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from './client.ts';
import type { MemberFacts } from './client-program.ts';
import { allMembers, listMembers, type Store, stores } from './members.ts';
import { type History, listSyncStandbys, type Observation } from './oracles.ts';
import { hasNetwork, isReachable, readContainers, type Stack } from './stack.ts';
import { createWriteRecord, noteAcknowledgement } from './writes.ts';

export type Observer = {
  readonly history: History;
  /** Tries one write to each store. */
  write(): Promise<unknown>;
  /** Tries one write to each store, and asks every member about itself. */
  observe(): Promise<Observation>;
  /** Writes, and waits until the reachable members have the writes, so that the next failover cannot lose them. */
  writeAndReplicate(): Promise<void>;
};

type Options = { readonly stack: Stack; readonly client: Client; readonly log: (text: string) => void };

/** A member that follows no leader never catches up. The record then says what it has. */
const maxReads = 12;
const readPauseMs = 250;

/** No id is used twice, because a stale member may still have those of an earlier sequence. */
let lastId = 0;

export function createObserver({ stack, client, log }: Options): Observer {
  const deletedVolumes = new Set<string>();
  const writes = { patroni: createWriteRecord(deletedVolumes), redis: createWriteRecord(deletedVolumes) };
  const history: History = { writes, deletedVolumes, syncStandbys: [], isInMaintenance: false };

  async function write(store: Store): Promise<boolean> {
    const id = ++lastId;
    const answer = await client.ask('write', store, id);
    log(`write ${id} to ${store}: ${answer.error ?? `acknowledged by ${answer.value.member}`}`);
    if (answer.error === undefined) noteAcknowledgement(writes[store], id, answer.value);
    return answer.error === undefined;
  }

  async function describeMembers(names: readonly string[]): Promise<Record<string, MemberFacts>> {
    const members: Record<string, MemberFacts> = {};
    async function describe(name: string): Promise<void> {
      const answer = await client.ask('describe', name);
      if (answer.error === undefined) members[name] = answer.value;
      else log(`${name} does not answer: ${answer.error}`);
    }
    await Promise.all(names.map(describe));
    return members;
  }

  async function observe(): Promise<Observation> {
    const [containers, isNetworkThere] = await Promise.all([readContainers(stack), hasNetwork(stack)]);
    if (!isNetworkThere) return { containers, members: {}, canWrite: { patroni: false, redis: false } };

    const [members, patroni, redis] = await Promise.all([
      describeMembers(allMembers.filter((member) => isReachable(containers[member]))),
      write('patroni'),
      write('redis'),
    ]);
    const observation = { containers, members, canWrite: { patroni, redis } };
    if (patroni) history.syncStandbys = listSyncStandbys(observation);
    return observation;
  }

  /** Returns whether the member has the last write. */
  async function readMember(store: Store, member: string): Promise<boolean> {
    const answer = await client.ask('read', member);
    if (answer.error !== undefined) return false;
    writes[store].held.set(member, new Set(answer.value));
    return answer.value.includes(Math.max(...writes[store].acknowledged));
  }

  async function replicate(store: Store, { containers, canWrite }: Observation): Promise<void> {
    async function follow(member: string): Promise<void> {
      for (let reads = 1; !(await readMember(store, member)); reads++) {
        if (!canWrite[store] || reads === maxReads) return log(`${member} may lack the last write`);
        await pause(readPauseMs);
      }
    }
    const reachable = listMembers(store).filter((member) => isReachable(containers[member]));
    await Promise.all(reachable.map(follow));
  }

  async function writeAndReplicate(): Promise<void> {
    const observation = await observe();
    await Promise.all(stores.map((store) => replicate(store, observation)));
  }

  return { history, write: () => Promise.all(stores.map(write)), observe, writeAndReplicate };
}
