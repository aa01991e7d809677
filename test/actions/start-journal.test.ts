/** The start after an interrupted one, for a system that sees no danger any more. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test, vi } from 'vitest';
import { openStartJournal } from '../../source/changes/start-journal.ts';
import type { StackState } from '../../source/model/view.ts';
import type { Platform } from '../../source/platform/platform.ts';
import {
  anyOrder,
  type StartOrder,
  type StoredMember,
  type TaskContext,
} from '../../source/systems/contract/actions/start-order.ts';
import { patroniDataRules } from '../../source/systems/patroni/data.ts';

let folder = '';
const open = () =>
  openStartJournal({
    env: { XDG_STATE_HOME: folder },
    platform: { address: 'ssh://me@host' } as Platform,
    project: 'shop',
  });

const member = (name: string, more: Partial<StoredMember> = {}) =>
  ({
    name,
    container: name,
    system: 'patroni',
    state: 'stopped',
    isStarted: true,
    run: null,
    missingVolume: null,
    ...more,
  }) as StoredMember;
const running = member('p1', { state: 'running', isStarted: false });

async function order(members: readonly StoredMember[], own: StartOrder = anyOrder, leader: string | null = null) {
  vi.spyOn(patroniDataRules, 'loadStartOrder').mockResolvedValue(async () => own);
  return (await open()).order(() => members, leader);
}
const listStages = ({ stages }: StartOrder) => stages.map(({ containers }) => containers.join());

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'paws-top-starts-'));
  const stages = [{ containers: ['p1'], task: { what: 'p1 leads', run: async () => {} } }, { containers: ['p2'] }];
  await (await order([member('p1'), member('p2')], { ...anyOrder, stages })).journal?.begin();
  return () => {
    vi.restoreAllMocks();
    rmSync(folder, { recursive: true });
  };
});

test('the members that were to wait still wait for a leader, until a start has ended', async () => {
  const members = [running, member('p2')];
  const next = await order(members);
  expect(listStages(next)).toEqual(['', 'p2']);
  const states = [null, 'p1'].map((leader) => ({ report: { patroni: { leader } } }) as StackState);
  const waitUntil = vi.fn(async (isReady: (state: StackState) => boolean) => states.map(isReady));
  await next.stages[0]?.task?.run({ dependencies: { refresh: async () => {}, waitUntil } } as unknown as TaskContext);
  expect(waitUntil).toHaveResolvedWith([false, true]);

  await next.journal?.begin();
  expect(listStages(await order(members))).toEqual(['', 'p2']);
  await next.journal?.end();
  expect((await open()).isInterrupted).toBe(false);
  expect(listStages(await order(members))).toEqual([]);
});

test('the user chooses if the first members have stopped since', async () => {
  const members = [member('p1'), member('p2')];
  expect((await order(members)).candidates).toEqual(['p1', 'p2']);
  expect((await order(members, anyOrder, 'p1')).dangers).toEqual([]);
});

test('the entry has no effect once the members have run, or have lost all their volumes', async () => {
  const run = { startedAt: Date.now() + 1, endedAt: Date.now() + 2, isCleanExit: true };
  const wiped = ['p1', 'p2'].map((name) => member(name, { missingVolume: name }));
  for (const members of [[member('p1'), member('p2', { run })], wiped])
    expect(await order(members)).toMatchObject({ stages: [], dangers: [] });
});

test('a start of other members keeps the entry', async () => {
  await (await order([member('p1'), member('p2', { isStarted: false })])).journal?.end();
  expect((await open()).isInterrupted).toBe(true);
});

test('a damaged entry stops the start', async () => {
  const section = join(folder, 'paws-top', 'shop', 'starts');
  for (const name of readdirSync(section)) writeFileSync(join(section, name), '{');
  expect((await order([running, member('p2')])).dangers).toMatchObject([{ text: expect.stringContaining(section) }]);
});
