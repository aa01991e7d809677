import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { currentProcessIdentity } from '../../../source/base/process/identity.ts';
import { type FileLock, tryLock, withLock } from '../../../source/base/process/lock.ts';
import { projectStateDir } from '../../../source/platform/state-dir.ts';
import { deadOwner, tempStateEnv } from '../../journal/journal-entries.ts';

const lockIn = (env: NodeJS.ProcessEnv) => join(projectStateDir(env, 'shop'), 'drilling');

async function acquire(folder: string): Promise<FileLock> {
  const lock = await tryLock(folder);
  if ('heldBy' in lock) throw new Error(`held by ${lock.heldBy.pid}`);
  return lock;
}

function abandon(folder: string): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, `${deadOwner.pid}_${deadOwner.startedAt}_0`), '');
}

test('a second contender gets the holder’s identity, and acquires the lock once it is released', async () => {
  const folder = lockIn(tempStateEnv());
  const first = await acquire(folder);
  expect(await tryLock(folder)).toEqual({ heldBy: await currentProcessIdentity() });
  await first.release();
  await (await acquire(folder)).release();
  expect(readdirSync(folder)).toEqual([]);
});

test('exactly one of two simultaneous contenders gets the lock', async () => {
  const folder = lockIn(tempStateEnv());
  const both = await Promise.all([tryLock(folder), tryLock(folder)]);
  expect(both.filter((lock) => 'release' in lock)).toHaveLength(1);
});

test('the lock is released when its holder dies', async () => {
  const folder = lockIn(tempStateEnv());
  abandon(folder);
  await (await acquire(folder)).release();
  expect(readdirSync(folder)).toEqual([]);
});

test('waiting times out with an error that names the holder, and failed work releases the lock', async () => {
  const folder = lockIn(tempStateEnv());
  const lock = await acquire(folder);
  const waiting = withLock(folder, async () => 'done', { waitMs: 60, what: 'healing' });
  await expect(waiting).rejects.toMatchObject({
    code: 'precondition.busy',
    message: expect.stringMatching(`${process.pid} .*healing`),
  });
  await lock.release();
  const failing = withLock(folder, () => Promise.reject(new Error('no')), { waitMs: 0, what: 'healing' });
  await expect(failing).rejects.toThrow('no');
  await (await acquire(folder)).release();
});

test('processes that race for a dead holder’s lock never hold it at the same time', {
  timeout: 60_000,
}, async () => {
  const env = tempStateEnv();
  const folder = lockIn(env);
  abandon(folder);
  const notes = join(projectStateDir(env, 'shop'), 'notes');
  const takers = Array.from({ length: 5 }, () => startTaker(folder, notes));
  await Promise.all(takers.map(({ stdout }) => once(stdout as NodeJS.ReadableStream, 'data')));
  const ended = takers.map((taker) => once(taker, 'exit'));
  for (const { stdin } of takers) stdin?.write('go\n');
  expect((await Promise.all(ended)).map(([code]) => code)).toEqual([0, 0, 0, 0, 0]);

  const lines = readFileSync(notes, 'utf8').trimEnd().split('\n');
  expect(lines).toHaveLength(5 * 25 * 2);
  for (let index = 0; index < lines.length; index += 2) {
    expect(lines[index]).toMatch(/ in$/);
    expect(lines[index + 1]).toBe(lines[index]?.replace(/in$/, 'out'));
  }
});

function startTaker(folder: string, notes: string): ChildProcess {
  const script = join(import.meta.dirname, 'lock-taker.ts');
  const child = spawn(process.execPath, [script, folder, notes], { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => {
    child.kill('SIGKILL');
  });
  return child;
}
