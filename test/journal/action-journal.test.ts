import { join } from 'node:path';
import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { type FileLock, tryLock } from '../../source/base/process/lock.ts';
import { openActionJournal } from '../../source/journal/action-journal.ts';
import type { ApplyUndo } from '../../source/journal/heal.ts';
import { openJournal } from '../../source/journal/journal.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { stackStateDir } from '../../source/platform/state-dir.ts';
import { tempStateEnv } from './journal-entries.ts';

const journalIn = (env: NodeJS.ProcessEnv, applyUndo: ApplyUndo = async () => null) =>
  openActionJournal({
    applyUndo,
    connect: async () => ({ close: () => {} }) as Platform,
    env,
    project: 'shop',
    host: null,
    engine: 'unix:///var/run/docker.sock',
    program: [process.execPath, '-e', stubWatchdog],
  });
/** A stub watchdog that replaces paws-top and only reports that it is ready. */
const stubWatchdog = "console.log('ready')";
const busy = { code: 'precondition.busy', message: expect.stringContaining(`process ${process.pid} `) };

test('only one of two concurrent changes gets the lock, but parts of one change may overlap', async () => {
  const env = tempStateEnv();
  const [one, other] = [journalIn(env), journalIn(env)];
  const whole = await one.journalUndo('change of profile to minimal', []);
  const part = await one.journalUndo('leadership moves to the remaining members', []);
  await expect(other.journalUndo('change of profile to full', [])).rejects.toMatchObject(busy);
  await part();
  await expect(other.journalUndo('change of profile to full', [])).rejects.toMatchObject(busy);
  expect(await other.pendingChanges()).toEqual([
    expect.stringMatching(`process ${process.pid} .*change of profile to minimal`),
  ]);
  await whole();
  await (await other.journalUndo('change of profile to full', []))();
  expect(await one.pendingChanges()).toEqual([]);
  expect((await openJournal({ env, project: 'shop' }).list()).entries).toEqual([]);
});

test('a change is refused while a drill holds the lock, even before the drill has journaled a fault', async () => {
  const env = tempStateEnv();
  const drilling = (await tryLock(join(stackStateDir(env, 'shop'), 'drilling'))) as FileLock;
  const journal = journalIn(env);
  expect(await journal.pendingChanges()).toEqual([expect.stringMatching(`process ${process.pid} .*drill`)]);
  await expect(journal.journalUndo('change of profile to minimal', [])).rejects.toMatchObject(busy);
  await drilling.release();
  await (await journal.journalUndo('change of profile to minimal', []))();
});

test('a temporary change starts only if the watchdog that would undo it is running', async () => {
  const env = tempStateEnv();
  const undo = [
    { op: 'patroni-settle', name: 'synchronous_node_count', patch: { synchronous_node_count: null } },
  ] as const;
  const withoutWatchdog = openActionJournal({
    ...{ env, project: 'shop', host: null, engine: 'unix:///var/run/docker.sock' },
    program: [process.execPath, '-e', 'process.exit(3)'],
    applyUndo: async () => null,
    connect: async () => ({ close: () => {} }) as Platform,
  });
  await expect(withoutWatchdog.journalUndo('leadership moves', undo)).rejects.toThrow(/watchdog.*exit code 3/);
  expect((await openJournal({ env, project: 'shop' }).list()).entries).toEqual([]);
  const release = await journalIn(env).journalUndo('leadership moves', undo);
  expect((await openJournal({ env, project: 'shop' }).list()).entries).toMatchObject([{ undo }]);
  await release();
});

test('a failed undo does not block a later change, which retries the undo first', async () => {
  const env = tempStateEnv();
  const undo = [{ op: 'redis-settle', name: 'replica-priority', priorities: [] }] as const;
  let isReachable = false;
  const journal = journalIn(env, async () => {
    if (!isReachable) throw new StackError('unreachable', 'redis1 refuses connections');
    return 'replica-priority of redis1 is 100 again';
  });
  const release = await journal.journalUndo('leadership moves', undo);
  await release({ keepEntry: true });
  expect(await journal.pendingChanges()).toEqual([]);
  const whole = await journal.journalUndo('change of profile to full', []);
  await expect(journal.undoLeftovers()).rejects.toMatchObject({
    code: 'unreachable.undo-pending',
    message: expect.stringContaining('redis1 refuses connections'),
  });
  isReachable = true;
  await journal.undoLeftovers();
  const { entries } = await openJournal({ env, project: 'shop' }).list();
  expect(entries.map(({ what }) => what)).toEqual(['change of profile to full']);
  await whole();
});
