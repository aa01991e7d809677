import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, test } from 'vitest';
import { currentProcessIdentity } from '../../source/base/process/identity.ts';
import { announceChange } from '../../source/journal/announce.ts';
import { createEventAttributor, isChangeRunning } from '../../source/journal/attribution.ts';
import { createFaultTracker } from '../../source/journal/fault-log.ts';
import { openJournal } from '../../source/journal/journal.ts';
import type { ContainerEventType } from '../../source/platform/container.ts';
import { projectStateDir } from '../../source/platform/state-dir.ts';
import type { JournalEntry } from '../../source/systems/contract/drills/types.ts';
import { entryWith, tempStateEnv } from './journal-entries.ts';

let env: NodeJS.ProcessEnv;
let now = 0;
const write = (parts: Partial<JournalEntry>) => openJournal({ env, project: 'shop' }).write(entryWith(parts));
const remove = (id = 'one') => openJournal({ env, project: 'shop' }).remove(id);
const newAttributor = () =>
  createEventAttributor(
    createFaultTracker(
      env,
      () => 'shop',
      () => now,
    ),
  );
const changing = { drill: 'action', what: 'change of profile to minimal', undo: [] };
const container = (type: ContainerEventType, id = 'c2') => ({ id, type });

beforeEach(() => {
  env = tempStateEnv();
  now = 1_000;
});

describe('a container event', () => {
  const drill = 'drill patroni-leader-pause';

  test('is attributed to the drill that journaled an undo step for the container', async () => {
    await write({ createdAt: 1_000 });
    const attribute = newAttributor();
    expect(attribute(container('paused'), 1_005)).toBe(drill);
    expect(attribute(container('paused', 'c3'), 1_005)).toBeNull();
    expect(attribute(container('healthy'), 1_005)).toBeNull();
  });

  test('is not attributed if there is no entry, only a later one, or one of another project', async () => {
    expect(newAttributor()(container('exited'), 1_000)).toBeNull();
    await write({ createdAt: 9_000 });
    expect(newAttributor()(container('exited'), 1_000)).toBeNull();
    expect(createEventAttributor(createFaultTracker(env, () => 'other'))(container('exited'), 9_500)).toBeNull();
    expect(createEventAttributor(createFaultTracker(env, () => ''))(container('exited'), 9_500)).toBeNull();
  });

  test('caused by an undo is attributed to the drill once, even after its entry is gone', async () => {
    await write({ createdAt: 1_000 });
    const attribute = newAttributor();
    expect(attribute(container('paused'), 1_005)).toBe(drill);
    await remove();
    now = 21_000;
    expect(attribute(container('resumed'), 20_990)).toBe(drill);
    expect(attribute(container('paused'), 21_500)).toBeNull();
    expect(attribute(container('resumed'), 22_000)).toBeNull();
  });

  test('can no longer be attributed a minute after the undo', async () => {
    await write({ createdAt: 1_000 });
    const log = createFaultTracker(
      env,
      () => 'shop',
      () => now,
    );
    expect(log.poll()).toHaveLength(1);
    await remove();
    now = 30_000;
    expect(log.poll()).toMatchObject([{ endedAt: 30_000 }]);
    now = 90_001;
    expect(log.poll()).toEqual([]);
  });

  test('is attributed to a profile change in progress, for any container', async () => {
    await write({ ...changing, owner: await currentProcessIdentity() });
    const attribute = newAttributor();
    expect(attribute(container('exited', 'any'), 1_500)).toBe('action change of profile to minimal');
    await remove();
    now = 5_000;
    expect(attribute(container('started', 'any'), 6_000)).toBeNull();
  });

  test('is not attributed to a profile change that was killed, even if its entry remains', async () => {
    const child = spawn('sleep', ['60']);
    await once(child, 'spawn');
    await write({ ...changing, owner: { pid: child.pid ?? 0, startedAt: 'then' } });
    const attribute = newAttributor();
    expect(attribute(container('exited', 'any'), 1_200)).toBe('action change of profile to minimal');
    child.kill('SIGKILL');
    await once(child, 'exit');
    now = 5_000;
    expect(attribute(container('exited', 'any'), 4_990)).toBeNull();
  });
});

test('a request to a system is attributed to the drill that is active at that time', async () => {
  const attribute = newAttributor();
  expect(attribute(null, 1_000)).toBeNull();
  await write({ drill: 'patroni-switchover', undo: [{ op: 'clean-ledger', name: 'l', system: 'patroni', run: 'r' }] });
  expect(attribute(null, 1_500)).toBe('drill patroni-switchover');
  await remove();
  now = 4_000;
  expect(attribute(null, 3_900)).toBe('drill patroni-switchover');
  expect(attribute(null, 20_000)).toBeNull();
});

test('an invalid or unreadable journal attributes nothing', async () => {
  const folder = join(projectStateDir(env, 'shop'), 'faults');
  mkdirSync(join(folder, 'odd.json'), { recursive: true });
  expect(newAttributor()(container('exited'), 1_500)).toBeNull();
  rmSync(folder, { recursive: true });
  expect(newAttributor()(container('exited'), 1_500)).toBeNull();
});

test('an announced change runs until shortly after its end, or until a drill follows', async () => {
  const engine = 'unix:///var/run/docker.sock';
  const tracker = createFaultTracker(env, () => 'shop');
  const end = await announceChange({ env, project: 'shop', engine, what: 'removal of shop' });
  expect(createEventAttributor(tracker)(container('exited'), Date.now())).toBe('action removal of shop');
  expect((await openJournal({ env, project: 'shop' }).list()).entries).toEqual([]);

  await end();
  expect([0, 60_000].map((laterMs) => isChangeRunning(tracker, Date.now() + laterMs))).toEqual([true, false]);
  await write({ createdAt: Date.now() + 1 });
  expect(isChangeRunning(tracker, Date.now())).toBe(false);
});
