import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { createUndoHandler } from '../../source/journal/undo-dispatcher.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { Platform } from '../../source/platform/platform.ts';
import type { JournalEntry, UndoStep } from '../../source/systems/contract/drills/types.ts';
import { restoreUndoStep } from '../../source/systems/postgres/actions/restore-undo.ts';

test('the ledger cleanup of a removed stack is abandoned rather than reported forever', async () => {
  const undo = { op: 'clean-ledger', name: 'ledger of redis', system: 'redis', run: 'r1' } as const;
  const message = await createUndoHandler(async () => [])(undo, { project: 'gone' } as JournalEntry, {} as Platform);
  expect(message).toMatch(/^ledger of redis.*skipped/);
});

const syncCount: UndoStep = {
  op: 'patroni-settle',
  name: 'synchronous_node_count',
  patch: { synchronous_node_count: null },
};
const restore = restoreUndoStep('patroni', '0123abcd', '1');
const pause: UndoStep = {
  op: 'system',
  system: 'pgbouncer',
  action: 'resume',
  name: 'pause of pooler',
  data: { member: 'pooler', container: 'shop-pooler-1', database: null },
};
const priorities: UndoStep = {
  op: 'redis-settle',
  name: 'replica-priority',
  priorities: [{ member: 'redis1', priority: 100 }],
};

const heal = (undo: UndoStep, engine: object, access: readonly object[] = []) =>
  createUndoHandler(async () => access as readonly MemberAccess[])(
    undo,
    { project: 'shop' } as JournalEntry,
    { list: async () => [], ...engine } as unknown as Platform,
  );

test.for([syncCount, restore])(
  '$name is kept while volumes remain, and abandoned once they are removed',
  async (undo) => {
    await expect(heal(undo, { hasVolumes: async () => true })).rejects.toMatchObject({ kind: 'unreachable' });
    expect(await heal(undo, { hasVolumes: async () => false })).toContain('skipped');
  },
);

test.for([pause, priorities])('$name is kept while its member may be on an unresponsive host', async (undo) => {
  const hosts = { all: () => Promise.reject(new StackError('no-engine', 'host b does not answer')) };
  const other = { member: { system: 'etcd', name: 'etcd1', container: 'shop-etcd1-1' } };
  await expect(heal(undo, { hosts }, [other])).rejects.toMatchObject({ kind: 'no-engine' });
  expect(await heal(undo, {}, [other])).toBeNull();
});

test('a PgBouncer pause needs no undo once its container has stopped', async () => {
  const pooler = { member: { system: 'pgbouncer', name: 'pooler', container: 'shop-pooler-1' }, endpoint: null };
  const inState = (state: string) => ({ list: async () => [{ container: { name: 'shop-pooler-1', state } }] });
  expect(await heal(pause, inState('exited'), [pooler])).toBeNull();
  await expect(heal(pause, inState('paused'), [pooler])).rejects.toMatchObject({ kind: 'unreachable' });
});
