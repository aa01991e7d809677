import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { currentProcessIdentity } from '../../../source/base/process/identity.ts';
import {
  forgetEntry,
  type HealCommandOptions,
  healCommand,
  healFaultsAtStartup,
} from '../../../source/commands/stack/heal.ts';
import { appendUndoRecord } from '../../../source/journal/healed-log.ts';
import { openJournal } from '../../../source/journal/journal.ts';
import type { JournalEntry } from '../../../source/systems/contract/drills/types.ts';
import { runCli } from '../../helpers/cli.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { entryWith, tempStateEnv } from '../../journal/journal-entries.ts';

const later = Date.now() + 3_600_000;
const paused = (project: string): JournalEntry =>
  entryWith({ project, deadlineAt: later, undo: [{ op: 'unpause', container: 'c', name: `patroni2 of ${project}` }] });

async function withJournal(entries: readonly JournalEntry[], parts: Partial<HealCommandOptions> = {}) {
  const env = tempStateEnv();
  for (const entry of entries) await openJournal({ env, project: entry.project }).write(entry);
  const healing: HealCommandOptions = {
    env,
    project: null,
    connect: fakeEngine([]).connect,
    applyUndo: async ({ name }) => `${name} unpaused`,
    ...parts,
  };
  const out: string[] = [];
  const stderrLines: string[] = [];
  const left = async () => {
    const lists = await Promise.all(entries.map(({ project }) => openJournal({ env, project }).list()));
    return lists.flatMap((list) => list.entries.map(({ project }) => project));
  };
  const run = (selected?: string) =>
    healCommand({
      selectStack: async () => selected,
      ...healing,
      write: async (text) => void out.push(text),
      stderr: { write: (text: string) => stderrLines.push(text) },
    });
  const atStart = (options: { heal: boolean }) =>
    healFaultsAtStartup({ ...healing, ...options, print: (line) => stderrLines.push(line) });
  return { env, out, stderrLines, left, run, atStart };
}

test('heal undoes and lists the faults that any project has left, and those of its running drill', async () => {
  const { run, out, left } = await withJournal([
    paused('bank'),
    { ...paused('shop'), owner: await currentProcessIdentity() },
  ]);
  expect(await run('shop')).toBe(0);
  expect(out).toEqual(['patroni2 of bank unpaused\n', 'patroni2 of shop unpaused\n']);
  expect(await left()).toEqual([]);
});

test.each([
  { folder: 'bank', project: null, drill: 'action', isLeft: true },
  { folder: 'bank', project: null, drill: 'pause', isLeft: true },
  { folder: undefined, project: null, drill: 'action', isLeft: true },
  { folder: 'shop', project: null, drill: 'action', isLeft: false },
  { folder: 'bank', project: 'shop', drill: 'action', isLeft: false },
])(
  "in $folder with --project $project, heal leaves shop's running $drill: $isLeft",
  async ({ folder, project, drill, isLeft }) => {
    const running = { ...paused('shop'), drill, owner: await currentProcessIdentity() };
    const { run, left, stderrLines } = await withJournal([running], { project });
    expect(await run(folder)).toBe(0);
    expect(await left()).toEqual(isLeft ? ['shop'] : []);
    expect(stderrLines.join('').includes('heal --project shop')).toBe(isLeft);
  },
);

const cleanupSteps = [
  { op: 'end-console', container: 'c', name: 'psql', token: 't', shell: ['sh'], adoptsOrphans: true, mayFinish: false },
  { op: 'remove-container', container: 'c', name: 'shop-web-run' },
  { op: 'remove-heartbeat', name: 'the heartbeat', writer: 'host/1/2' },
] as const;

test.each(cleanupSteps)('a stored $op is no fault, and heal runs it only if its owner is dead', async (step) => {
  const { env, run, out, atStart } = await withJournal([], { applyUndo: async ({ op }) => op });
  const journal = openJournal({ env, project: 'shop', section: 'cleanups' });
  const entry = { ...paused('shop'), undo: [step] };
  await journal.write(entry);
  await journal.write({ ...entry, id: 'live', owner: await currentProcessIdentity() });
  expect(await atStart({ heal: false })).toEqual([]);
  expect(await run()).toBe(0);
  expect(out).toEqual([expect.stringContaining(step.op)]);
  expect(await journal.list()).toMatchObject({ entries: [{ id: 'live' }], unreadable: [] });
});

test('a heartbeat that cannot be removed delays one start, and heal tries again', async () => {
  const applyUndo = vi.fn(() => Promise.reject(new StackError('rejected.cleanup', 'connection refused')));
  const { env, run, out, atStart, stderrLines } = await withJournal([], { applyUndo });
  await openJournal({ env, project: 'shop', section: 'cleanups' }).write({
    ...paused('shop'),
    undo: [cleanupSteps[2]],
  });
  await atStart({ heal: true });
  await atStart({ heal: true });
  expect(applyUndo).toHaveBeenCalledTimes(1);
  await run();
  expect(out).toEqual([]);
  expect(stderrLines).toEqual([expect.stringContaining('connection refused')]);
});

test('heal of one project leaves the others alone', async () => {
  const { run, left } = await withJournal([paused('bank'), paused('shop')], { project: 'shop' });
  expect(await run()).toBe(0);
  expect(await left()).toEqual(['bank']);
});

test('heal reports that there is nothing to heal without connecting to the engine', async () => {
  const { run, out } = await withJournal([], { connect: () => Promise.reject(new Error('unexpected connection')) });
  expect(await run()).toBe(0);
  expect(out).toEqual(['nothing to heal\n']);
});

test('heal reports an entry that was already undone', async () => {
  const { run, out } = await withJournal([paused('shop')], { applyUndo: async () => null });
  expect(await run()).toBe(0);
  expect(out).toEqual([expect.stringMatching(/\b1 entry\b.*journal\n$/)]);
});

test.each([
  ['no-engine', 69],
  ['rejected', 1],
] as const)('when the undo fails with %s, heal exits with %i', async (kind, code) => {
  const { run, out, stderrLines, left } = await withJournal([paused('shop')], {
    applyUndo: () => Promise.reject(new StackError(kind, 'permission denied')),
  });
  expect(await run()).toBe(code);
  expect(out).toEqual([]);
  expect(stderrLines).toEqual([
    expect.stringContaining('shop'),
    expect.stringMatching(/pause of patroni2.*"shop": permission denied\n$/),
    expect.stringContaining('heal --forget one'),
  ]);
  expect(await left()).toEqual(['shop']);
});

test('at startup, leftover faults are undone and logged, and a running drill is left alone', async () => {
  const { atStart, stderrLines, left } = await withJournal([
    paused('bank'),
    { ...paused('shop'), owner: await currentProcessIdentity() },
  ]);
  expect(await atStart({ heal: true })).toEqual([]);
  expect(stderrLines).toEqual([expect.stringMatching(/"bank": patroni2 of bank unpaused$/)]);
  expect(await left()).toEqual(['shop']);
});

test('at startup with healing disabled, leftover faults are only listed', async () => {
  const { atStart, stderrLines, left } = await withJournal([
    paused('bank'),
    { ...paused('shop'), owner: await currentProcessIdentity() },
  ]);
  expect((await atStart({ heal: false })).map(({ project }) => project)).toEqual(['bank']);
  expect(stderrLines).toEqual([]);
  expect(await left()).toEqual(['bank', 'shop']);
});

test('at startup, a fault that cannot be undone is reported and does not abort the command', async () => {
  const { atStart, stderrLines } = await withJournal([paused('shop')], {
    connect: () => Promise.reject(new StackError('no-engine', 'connection refused')),
  });
  expect((await atStart({ heal: true })).map(({ project }) => project)).toEqual(['shop']);
  expect(stderrLines).toEqual([expect.stringMatching(/pause of patroni2.*"shop": connection refused$/)]);
});

test('at startup, a fault that the watchdog has undone is reported once', async () => {
  const { env, atStart, stderrLines } = await withJournal([paused('shop')]);
  await appendUndoRecord(env, {
    at: new Date(2020, 9, 23, 21, 4, 30).getTime(),
    project: 'shop',
    text: 'etcd1 started',
  });
  await atStart({ heal: false });
  await atStart({ heal: false });
  expect(stderrLines).toEqual([expect.stringMatching(/"shop" at 2020-10-23 21:04:30 .*watchdog: etcd1 started$/)]);
});

test('with --read-only, heal changes nothing and explains why', async () => {
  const { env, left } = await withJournal([paused('bank')]);
  const cli = join(import.meta.dirname, '../../../source/cli.ts');
  const { code, stderr } = await runCli([cli, 'heal', '--read-only'], { command: process.execPath, env });
  expect({ code, stderr }).toEqual({ code: 64, stderr: expect.stringMatching(/^paws-top: .*--read-only/) });
  expect(await left()).toEqual(['bank']);
});

test("--forget drops one entry, but never a running drill's", async () => {
  const running = {
    ...paused('shop'),
    id: 'held',
    owner: await currentProcessIdentity(),
    deadlineAt: Date.now() + 1e6,
  };
  const { env, left } = await withJournal([{ ...paused('bank'), id: 'gone' }, paused('mail'), running]);

  await expect(forgetEntry('held', { env, project: null })).rejects.toMatchObject({ code: 'usage.invalid-value' });
  await forgetEntry('gone', { env, project: null });

  expect(await left()).toEqual(['mail', 'shop']);
});
