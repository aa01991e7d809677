/** Writes unique marks, and remembers the acknowledged ones. */
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '../../helpers/stack.ts';
import { listMembers, type Store } from '../members.ts';
import { isReachable, readContainers } from '../stack.ts';
import type { Project } from './projects.ts';

export type Writer = Awaited<ReturnType<typeof createWriter>>;

const writePauseMs = 100;
const replicationTimeoutMs = 3_000;
const recoveryTimeoutMs = 90_000;

export async function createWriter(project: Project) {
  const { client, stores } = project;
  // Redis compresses no string of up to 20 bytes (rdb.c, rdbSaveRawString), so a mark can be found in every data file.
  const prefix = `kept${randomBytes(3).toString('hex')}`;
  const acknowledged = new Set<string>();
  const leaders = new Map<Store, string>();
  let count = 0;
  if (stores.includes('patroni')) await eventually(client.createTable, recoveryTimeoutMs);

  /** Returns null unless the write is acknowledged. */
  async function write(store: Store): Promise<string | null> {
    const mark = `${prefix}${store[0]}${String(++count).padStart(5, '0')}`;
    try {
      // A search for the primary costs three logins, so it is repeated only after a failure.
      const leader = (store === 'patroni' && leaders.get(store)) || (await client.findLeader(store));
      await client.write(store, leader, mark);
      leaders.set(store, leader);
      acknowledged.add(mark);
      return mark;
    } catch {
      leaders.delete(store);
      return null;
    }
  }

  const waitForMark = (store: Store, member: string, mark: string, timeoutMs: number) =>
    eventually(async () => (await client.read(store, member)).includes(mark) || null, timeoutMs);

  /** A member that follows no leader never catches up, which is no failure here. */
  async function writeBatch(store: Store): Promise<void> {
    let last: string | null = null;
    for (let index = 0; index < 12; index++) {
      const mark = (await write(store)) ?? (index === 0 ? await write(store) : null);
      if (mark === null) break;
      last = mark;
    }
    if (last === null) return;
    const containers = await readContainers(project);
    const reachable = listMembers(store).filter((member) => isReachable(containers[member]));
    await Promise.allSettled(reachable.map((member) => waitForMark(store, member, last, replicationTimeoutMs)));
  }

  /** Waits until a new write has reached all members, so that none can still overwrite another. */
  async function readSettled(store: Store): Promise<string[]> {
    return eventually(async () => {
      const mark = await write(store);
      if (mark === null) throw new Error(`${store} accepts no write`);
      await Promise.all(listMembers(store).map((member) => waitForMark(store, member, mark, replicationTimeoutMs)));
      return client.read(store, await client.findLeader(store));
    }, recoveryTimeoutMs);
  }

  return {
    prefix,
    acknowledged,
    write,
    writeBatches: () => Promise.all(stores.map(writeBatch)),
    /** Returns the marks that the running stack has. */
    readStack: async () => new Set((await Promise.all(stores.map(readSettled))).flat()),
    async writeDuring<T>(work: () => Promise<T>): Promise<T> {
      let isWorking = true;
      async function keepWriting(store: Store): Promise<void> {
        for (; isWorking; await pause(writePauseMs)) await write(store);
      }
      const writing = Promise.all(stores.map(keepWriting));
      try {
        return await work();
      } finally {
        isWorking = false;
        await writing;
      }
    },
    /** Leaves the included stack as other tests expect it. */
    async erase(): Promise<void> {
      if (stores.includes('patroni')) await client.dropTable();
      await client.deleteKeys(await client.read('redis', await client.findLeader('redis')));
    },
  };
}
