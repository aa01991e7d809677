import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { currentProcessIdentity } from '../../source/base/process/identity.ts';
import { type HealOptions, healJournals } from '../../source/journal/heal.ts';
import { appendUndoRecord, takeUndoRecords } from '../../source/journal/healed-log.ts';
import { openJournal } from '../../source/journal/journal.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { projectStateDir } from '../../source/platform/state-dir.ts';
import type { JournalEntry, UndoStep } from '../../source/systems/contract/drills/types.ts';
import { fakeEngine } from '../helpers/fake-engine.ts';
import { entryWith, tempStateEnv } from './journal-entries.ts';

const unpause = (name: string): UndoStep => ({ op: 'unpause', container: `id-${name}`, name });
const start = (name: string): UndoStep => ({ op: 'start', container: `id-${name}`, name });

/** Creates a journal with these entries, and helpers that record what healing does. */
async function journalOf(entries: readonly JournalEntry[], parts: Partial<HealOptions> = {}) {
  const env = tempStateEnv();
  const journal = openJournal({ env, project: 'shop' });
  for (const entry of entries) await journal.write(entry);
  const logged: string[] = [];
  const hosts: (string | null)[] = [];
  const options: HealOptions = {
    env,
    journals: [journal],
    selection: 'all',
    now: () => 1_000_000,
    connect: async (host) => {
      hosts.push(host);
      return engineAt(host ?? 'unix:///default');
    },
    applyUndo: async (undo) => `${undo.name}: ${undo.op}`,
    print: (message) => logged.push(message),
    ...parts,
  };
  const left = async () => (await journal.list()).entries.map(({ id }) => id);
  return { env, journal, logged, hosts, options, left, heal: () => healJournals(options) };
}

async function engineAt(address: string): Promise<Platform> {
  return { ...(await fakeEngine([]).connect()), address };
}

test('all undo steps are applied and reported, newest entry first, leaving the journal empty', async () => {
  const { heal, logged, left, hosts } = await journalOf([
    entryWith({ id: 'a', createdAt: 1, undo: [start('etcd1'), unpause('etcd1')] }),
    entryWith({ id: 'b', createdAt: 2, undo: [unpause('redis1')] }),
  ]);
  expect(await heal()).toBe(2);
  expect(logged).toEqual(['redis1: unpause', 'etcd1: start', 'etcd1: unpause']);
  expect(await left()).toEqual([]);
  expect(hosts).toEqual([null]);
  expect(await heal()).toBe(0);
  expect(logged).toHaveLength(3);
  expect(hosts).toEqual([null]);
});

test('an entry with nothing to undo is removed silently', async () => {
  const { heal, logged, left } = await journalOf([entryWith({})], { applyUndo: async () => null });
  expect(await heal()).toBe(1);
  expect(logged).toEqual([]);
  expect(await left()).toEqual([]);
});

test('healing waits for a fault that a dead process has only just requested', async () => {
  let calls = 0;
  const waits: [string, number][] = [];
  const { heal, logged, left } = await journalOf([entryWith({ createdAt: 995_000, undo: [start('etcd1')] })], {
    applyUndo: async ({ name }) => (++calls === 1 ? null : `${name} started`),
    onWait: ({ id }, until) => waits.push([id, until]),
  });
  expect(await heal()).toBe(1);
  expect(waits).toEqual([['one', 1_030_000]]);
  expect(logged).toEqual(['etcd1 started']);
  expect(await left()).toEqual([]);
});

test('hurried healing leaves a possibly pending fault in the journal', async () => {
  const { heal, left } = await journalOf([entryWith({ createdAt: 997_000 })], {
    applyUndo: async () => null,
    noWait: true,
  });
  expect(await heal()).toBe(0);
  expect(await left()).toEqual(['one']);
});

test('healing does not wait for a pending fault if its owner is alive', async () => {
  const owner = await currentProcessIdentity();
  const { heal, left } = await journalOf([entryWith({ createdAt: 995_000, undo: [start('etcd1')], owner })], {
    applyUndo: async () => null,
  });
  expect(await heal()).toBe(1);
  expect(await left()).toEqual([]);
});

test('after an unanswered engine request, healing waits for the fault even if its owner is alive', async () => {
  let calls = 0;
  const owner = await currentProcessIdentity();
  const { heal, logged, left } = await journalOf([entryWith({ createdAt: 995_000, undo: [start('etcd1')], owner })], {
    unanswered: true,
    applyUndo: async ({ name }) => (++calls === 1 ? null : `${name} started`),
  });
  expect(await heal()).toBe(1);
  expect(logged).toEqual(['etcd1 started']);
  expect(await left()).toEqual([]);
});

const ledger: UndoStep = { op: 'clean-ledger', name: 'ledger of redis', system: 'redis', run: 'r1' };

test('an explicit heal undoes a running drill’s faults but leaves its ledgers', async () => {
  const owner = await currentProcessIdentity();
  const deadlineAt = 1_000_001;
  const { heal, logged, left, options } = await journalOf([
    entryWith({ id: 'fault', owner, deadlineAt, undo: [unpause('redis1')] }),
    entryWith({ id: 'ledger', owner, deadlineAt, undo: [ledger] }),
  ]);
  expect(await heal()).toBe(1);
  expect(logged).toEqual(['redis1: unpause']);
  expect(await left()).toEqual(['ledger']);
  expect(await healJournals({ ...options, now: () => deadlineAt })).toBe(1);
  expect(await left()).toEqual([]);
});

test('the ledgers of a dead process are removed', async () => {
  const { heal, left } = await journalOf([entryWith({ deadlineAt: 1_000_001, undo: [ledger] })]);
  expect(await heal()).toBe(1);
  expect(await left()).toEqual([]);
});

/** A dead drill's test writes and its fault. Their server refuses the first `refusals` connections, 25 s apart. */
function journalOfKilledServer(refusals: number, otherLedgers: readonly UndoStep[] = []) {
  let time = 1_000_000;
  let attempts = 0;
  const entries = [
    entryWith({ id: 'writes', createdAt: 1, undo: [...otherLedgers, ledger] }),
    entryWith({ id: 'fault', createdAt: 2, undo: [start('redis1')] }),
  ];
  return journalOf(entries, {
    now: () => time,
    async applyUndo({ op, name }) {
      if (name !== ledger.name || ++attempts > refusals) return `${name}: ${op}`;
      time += 25_000;
      throw new StackError('refused', 'connection refused');
    },
  });
}

test('healing waits for a server that it has started before it removes the test writes there', async () => {
  const { heal, left } = await journalOfKilledServer(1);
  expect(await heal()).toBe(2);
  expect(await left()).toEqual([]);
});

test('the test writes of another server are removed only once meanwhile', async () => {
  const { heal, logged } = await journalOfKilledServer(1, [{ ...ledger, name: 'ledger of patroni' }]);
  await heal();
  expect(logged).toEqual(['redis1: start', 'ledger of patroni: clean-ledger', 'ledger of redis: clean-ledger']);
});

test('test writes stay in the journal if their server does not recover', async () => {
  const { heal, left } = await journalOfKilledServer(Number.POSITIVE_INFINITY);
  await expect(heal()).rejects.toMatchObject({ code: 'rejected.heal-failed' });
  expect(await left()).toEqual(['writes']);
});

test('undoing selected entries ignores other unreadable files', async () => {
  const { env, options, left } = await journalOf([entryWith({ id: 'a' })]);
  writeFileSync(join(projectStateDir(env, 'shop'), 'faults', 'x.json'), 'no JSON');
  expect(await healJournals({ ...options, selection: ({ id }) => id === 'a' })).toBe(1);
  expect(await left()).toEqual([]);
});

test('a failed undo keeps its entry without blocking the others, and the error lists all failures', async () => {
  const { heal, logged, left } = await journalOf(
    [
      entryWith({ id: 'a', createdAt: 1, what: 'kill of etcd1', undo: [start('etcd1'), unpause('etcd1')] }),
      entryWith({ id: 'b', createdAt: 2, undo: [unpause('redis1')] }),
      entryWith({ id: 'c', createdAt: 3, what: 'kill of etcd3', undo: [start('etcd3')] }),
    ],
    {
      applyUndo: async ({ op, name }) => {
        if (op === 'start') throw new StackError('rejected', `${name} has no disk left`);
        return `${name}: ${op}`;
      },
    },
  );
  const error = await heal().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(StackError);
  expect(error).toMatchObject({
    code: 'rejected.heal-failed',
    message: expect.stringMatching(
      /^.*kill of etcd3.*"shop".*etcd3 has no disk left\n.*kill of etcd1.*etcd1 has no disk left$/,
    ),
  });
  expect(logged).toEqual(['redis1: unpause', 'etcd1: unpause']);
  expect(await left()).toEqual(['a', 'c']);
});

test('an unreachable engine is tried once, its entries stay, and the error kind is no-engine', async () => {
  let calls = 0;
  const { heal, left } = await journalOf([entryWith({ id: 'a' }), entryWith({ id: 'b' })], {
    connect: async () => {
      calls++;
      throw new StackError('no-engine', 'no container engine answers at unix:///x');
    },
  });
  await expect(heal()).rejects.toMatchObject({
    code: 'no-engine.heal-failed',
    message: expect.stringMatching(/^.*pause of patroni2.*"shop".*unix:\/\/\/x$/),
  });
  expect(calls).toBe(1);
  expect(await left()).toEqual(['a', 'b']);
});

test('a live process’s faults are left alone until their deadline, but a dead process’s faults are undone', async () => {
  const owner = await currentProcessIdentity();
  const { options, logged, left } = await journalOf([
    entryWith({ id: 'dead', undo: [unpause('etcd1')] }),
    entryWith({ id: 'overdue', deadlineAt: 1_000_000, owner, undo: [unpause('etcd2')] }),
    entryWith({ id: 'running', deadlineAt: 1_000_001, owner, undo: [unpause('etcd3')] }),
  ]);
  expect(await healJournals({ ...options, selection: 'left-behind' })).toBe(2);
  expect(logged.toSorted()).toEqual(['etcd1: unpause', 'etcd2: unpause']);
  expect(await left()).toEqual(['running']);
  expect(await healJournals({ ...options, selection: ({ id }) => id === 'running' })).toBe(1);
  expect(await left()).toEqual([]);
});

test('two concurrent heals apply each undo only once', async () => {
  const done: string[] = [];
  const { options, left } = await journalOf([entryWith({ id: 'a' }), entryWith({ id: 'b' })], {
    applyUndo: async ({ name }, { id }) => {
      done.push(id);
      await new Promise((resolve) => setTimeout(resolve, 20));
      return name;
    },
  });
  const counts = await Promise.all([healJournals(options), healJournals(options)]);
  expect(counts.toSorted()).toEqual([0, 2]);
  expect(done).toEqual(['b', 'a']);
  expect(await left()).toEqual([]);
});

test('an entry is undone on its original engine, even if auto-detection now finds another', async () => {
  const used: string[] = [];
  const { heal, hosts } = await journalOf([entryWith({ engine: 'tcp://lab:2375' })], {
    applyUndo: async (_, __, { address }) => {
      used.push(address);
      return null;
    },
  });
  expect(await heal()).toBe(1);
  expect(hosts).toEqual([null, 'tcp://lab:2375']);
  expect(used).toEqual(['tcp://lab:2375']);
});

test('an unreadable entry is reported while the others are undone', async () => {
  const { env, heal, left } = await journalOf([entryWith({ id: 'a' })]);
  const path = join(projectStateDir(env, 'shop'), 'faults', 'x.json');
  writeFileSync(path, 'no JSON');
  await expect(heal()).rejects.toMatchObject({ code: 'rejected.heal-failed', message: expect.stringContaining(path) });
  expect(await left()).toEqual([]);
});

test('the watchdog’s undo records are returned only once', async () => {
  const env = tempStateEnv();
  expect(await takeUndoRecords(env, 'shop')).toEqual([]);
  const healed = [
    { at: 1_000, project: 'shop', text: 'patroni2 unpaused' },
    { at: 2_000, project: 'shop', text: 'redis1 started' },
  ];
  for (const record of healed) await appendUndoRecord(env, record);
  const results = await Promise.all([takeUndoRecords(env, 'shop'), takeUndoRecords(env, 'shop')]);
  expect(results.flat()).toEqual(healed);
  expect(await takeUndoRecords(env, 'shop')).toEqual([]);
});

test('the watchdog’s undo log has a size limit', async () => {
  const env = tempStateEnv();
  const text = 'x'.repeat(8_000);
  for (let at = 0; at < 20; at++) await appendUndoRecord(env, { at, project: 'shop', text });
  expect((await takeUndoRecords(env, 'shop')).length).toBe(9);
});

test('with noWait, healing gives up while another heal holds the lock, and leaves the entry to it', async () => {
  const started = Promise.withResolvers<void>();
  const finished = Promise.withResolvers<string>();
  const { heal, options, left } = await journalOf([entryWith({ undo: [start('etcd1')] })], {
    applyUndo() {
      started.resolve();
      return finished.promise;
    },
  });
  const first = heal();
  await started.promise;

  await expect(healJournals({ ...options, noWait: true })).rejects.toMatchObject({ code: 'rejected.heal-failed' });
  expect(await left()).toHaveLength(1);
  finished.resolve('etcd1 started');
  expect(await first).toBe(1);
});
