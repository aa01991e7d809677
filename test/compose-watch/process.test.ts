/** The life of Compose's process, with a shell script in its place. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readProcessIdentity } from '../../source/base/process/identity.ts';
import type { WatchLine } from '../../source/compose-watch/output.ts';
import { assertNoOtherWatch } from '../../source/platform/compose/watch-lock.ts';
import { errorWithCode } from '../helpers/code-matchers.ts';
import { killProcess } from '../helpers/stop-process.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { startScriptAsCompose } from './script-as-compose.ts';

/** Like Compose, it runs as a child of the Docker CLI, and writes its process id to the lock. */
const watching = `sh -c 'echo $$ >shop.pid; echo "Watch enabled"; while :; do sleep 1; done' docker-compose watch; exit`;
const readPid = (folder: string): number => Number(readFileSync(join(folder, 'shop.pid'), 'utf8'));

test('Compose is told to start nothing, and its output on both streams arrives in order and without secrets', async () => {
  const lines: WatchLine[] = [];
  const script = `echo "$*"; echo "token $API_TOKEN" >&2; ${watching}`;
  const watch = await startScriptAsCompose(createTestFolder(), script, (line) => lines.push(line));
  await watch.stop();

  expect(lines.slice(0, 3)).toEqual([
    { kind: 'output', text: expect.stringMatching(/--project-name shop .* watch --no-up api$/) },
    { kind: 'output', text: expect.stringMatching(/^token \W+$/) },
    { kind: 'enabled' },
  ]);
});

test("a refusal is reported in Compose's words", async () => {
  const start = startScriptAsCompose(createTestFolder(), 'echo "process with PID 7 is still running" >&2; exit 1');
  await expect(start).rejects.toMatchObject(errorWithCode('rejected.command-failed', 'PID 7'));
});

test('a suspended watch is ended by stop, and holds the lock until then', async () => {
  const folder = createTestFolder();
  const env = { ...process.env, XDG_RUNTIME_DIR: folder };
  const watch = await startScriptAsCompose(folder, watching);
  onTestFinished(watch.stop);
  watch.suspend();
  await expect(assertNoOtherWatch('shop', env)).rejects.toMatchObject(
    errorWithCode('precondition.already-watched', String(readPid(folder))),
  );

  await watch.stop();
  expect(await readProcessIdentity(readPid(folder))).toBeNull();
});

test('a suspended watch ends when paws-top gets SIGKILL', async () => {
  const folder = createTestFolder();
  const program = `
    const { startScriptAsCompose } = await import(process.argv[1]);
    (await startScriptAsCompose(process.argv[2], process.argv[3])).suspend();
    console.log('suspended');`;
  const helper = new URL('script-as-compose.ts', import.meta.url).href;
  const owner = spawn(process.execPath, ['--input-type=module', '--eval', program, helper, folder, watching]);
  onTestFinished(() => killProcess(owner));
  await once(owner.stdout, 'data');
  expect(await readProcessIdentity(readPid(folder))).not.toBeNull();

  owner.kill('SIGKILL');
  await expect.poll(() => readProcessIdentity(readPid(folder)), { timeout: 20_000 }).toBeNull();
});

test('a lock whose number another program has got is called stale, and the printed command frees it', async () => {
  const folder = createTestFolder();
  const env = { ...process.env, XDG_RUNTIME_DIR: folder };
  const other = spawn('sleep', ['600']);
  onTestFinished(() => killProcess(other));
  writeFileSync(join(folder, 'shop.pid'), String(other.pid));

  const error: Error = await assertNoOtherWatch('shop', env).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'precondition.stale-watch-lock' });
  await once(spawn('sh', ['-c', error.message.slice(error.message.lastIndexOf('rm '))]), 'exit');
  await expect(assertNoOtherWatch('shop', env)).resolves.toBeUndefined();
});
