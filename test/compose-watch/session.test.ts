/** When watching pauses, begins anew and ends. A script stands in for Compose, and prints what the test appends to a file. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findLockHolder } from '../../source/base/process/lock.ts';
import { WatchSession } from '../../source/compose-watch/session.ts';
import { lockFolderOf, lockStack } from '../../source/journal/stack-lock.ts';
import { loadComposeProject } from '../../source/platform/compose/compose.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import type { ActionDependencies } from '../../source/systems/contract/actions/types.ts';
import { errorWithCode } from '../helpers/code-matchers.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';

const docker = `#!/bin/sh
case "$*" in
  *version*) echo 5.5.0 ;;
  *--dry-run*) ;;
  *--hash*) cat >/dev/null; echo api same ;;
  *' config '*) cat compose.yaml ;;
  *' build api') echo build >>calls; if [ -e broken ]; then echo 'no such module'; exit 1; fi ;;
  *' watch --no-up api') echo watch >>calls; echo $$ >pid; echo 'Watch enabled' >output
    (trap 'echo "Build failed. Error: context canceled"; exit' TERM; while kill -0 $$; do sleep 0.1; done) 2>/dev/null &
    exec tail -f output ;;
  *) echo "unexpected: $*" >&2; exit 1 ;;
esac`;

const api = { build: '.', develop: { watch: [{ action: 'rebuild', path: '.' }] } };
const poll = <T>(read: () => T) => expect.poll(read, { timeout: 15_000 });

function createApi(id: string, state: ContainerDetails['container']['state'] = 'running'): ContainerDetails {
  const base = details('api', state);
  return { ...base, container: { ...base.container, id }, origin: { revision: 'same' } };
}

async function startSession({ isBroken = false } = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-session-'));
  const pathOf = (name: string): string => join(folder, name);
  mkdirSync(pathOf('bin'));
  writeFileSync(pathOf('bin/docker'), docker, { mode: 0o755 });
  writeFileSync(pathOf('compose.yaml'), JSON.stringify({ services: { api } }));
  if (isBroken) writeFileSync(pathOf('broken'), '');

  const env = { PATH: `${pathOf('bin')}:${process.env.PATH}`, HOME: folder, XDG_STATE_HOME: pathOf('state') };
  const engine = fakeEngine([createApi('first')]);
  const platform = await engine.connect();
  const project = await loadComposeProject({ project: 'paws', composeFile: pathOf('compose.yaml'), env });
  const dependencies: Pick<ActionDependencies, 'compose' | 'access'> = {
    access: async () => [],
    compose: async () => ({ project, containers: await platform.list('paws'), files: 'given' }),
  };
  const activities: string[] = [];
  const session = new WatchSession({
    env,
    project: 'paws',
    services: null,
    connect: engine.connect,
    openDependencies: async () => ({ dependencies: dependencies as ActionDependencies, close: () => {} }),
    onActivity: ({ activity }) => activities.push(activity),
    onState: () => {},
    onNotice: () => {},
  });
  onTestFinished(async () => {
    session.stop();
    await Promise.allSettled([session.ended]);
    rmSync(folder, { recursive: true });
  });
  await Promise.race([session.ended, poll(() => session.state).toBe('watching')]);

  return {
    session,
    engine,
    activities,
    lock: () => lockStack(env, 'paws', {}),
    isLocked: async () => (await findLockHolder(lockFolderOf(env, 'paws'))) !== null,
    print: (line: string) => appendFileSync(pathOf('output'), `${line}\n`),
    readCalls: () => readFileSync(pathOf('calls'), 'utf8').trim().split('\n'),
    readPid: () => Number(readFileSync(pathOf('pid'), 'utf8')),
    readActivity: () => session.activities.list()[0]?.activity,
  };
}

test('a drill suspends Compose, which then handles the saves of the meantime', async () => {
  const { session, lock, print, readCalls, readPid, readActivity } = await startSession();
  const drill = await lock();
  await poll(() => session.state).toBe('paused');
  await poll(() => execFileSync('ps', ['-o', 'stat=', '-p', String(readPid())], { encoding: 'utf8' })).toMatch(/^T/);
  print('Syncing service "api" after 1 changes were detected');
  await session.yieldTo(async () => expect(readActivity()).toBe('watching'), new AbortController().signal);

  await drill.release();
  await poll(readActivity).toBe('synced');
  expect(readCalls()).toEqual(['watch', 'build']);
});

test('after a change that replaces a container, Compose reads the files anew, and the service is built', async () => {
  const { session, engine, readCalls } = await startSession();
  await session.yieldTo(async () => {
    engine.remove('first');
    engine.put(createApi('second'));
  }, new AbortController().signal);
  await poll(readCalls).toEqual(['watch', 'build', 'watch', 'build']);
});

test('a build begins the watch anew, and does not fail, if another program has replaced a container', async () => {
  const { engine, activities, print, readCalls } = await startSession();
  engine.remove('first');
  engine.put(createApi('second'));
  print('Rebuilding service(s) ["api"] after changes were detected...');
  await poll(readCalls).toEqual(['watch', 'build', 'watch', 'build']);
  expect(activities).toContain('building');
  expect(activities).not.toContain('build-failed');
});

test('a build that a drill interrupts is repeated afterwards', async () => {
  const { session, lock, print, readCalls, readActivity } = await startSession();
  print('Rebuilding service(s) ["api"] after changes were detected...');
  await poll(readActivity).toBe('building');
  const drill = await lock();
  await poll(() => session.state).toBe('paused');
  await drill.release();
  await poll(readCalls).toEqual(['watch', 'build', 'watch', 'build']);
});

test('a rebuild locks the stack, and is done only when the engine has started a new container', async () => {
  const { session, engine, print, isLocked, readCalls, readActivity } = await startSession();
  print('service(s) ["api"] successfully built');
  await poll(isLocked).toBe(true);

  engine.remove('first');
  engine.put(createApi('second', 'created'));
  const listings = engine.calls.list;
  await poll(() => engine.calls.list).toBeGreaterThan(listings + 1);
  expect(readActivity()).toBe('replacing');

  // A change waits for the replacement, which is no reason to begin anew.
  const change = session.yieldTo(async () => [readActivity(), await isLocked()], new AbortController().signal);
  engine.put(createApi('second'));
  expect(await change).toEqual(['rebuilt', false]);
  await poll(() => session.state).toBe('watching');
  expect(readCalls()).toEqual(['watch', 'build']);
});

test('a failed first build is shown, and watching goes on', async () => {
  const { session } = await startSession({ isBroken: true });
  expect(session.activities.listFailures()).toMatchObject([{ activity: 'build-failed', output: ['no such module'] }]);
});

test('watching ends without an error when the project is taken down', async () => {
  const { session, engine } = await startSession();
  await session.yieldTo(async () => engine.remove('first'), new AbortController().signal);
  await expect(session.ended).resolves.toBeUndefined();
});

test('the end of Compose is an error', async () => {
  const { session, readPid } = await startSession();
  process.kill(readPid(), 'SIGKILL');
  await expect(session.ended).rejects.toMatchObject(errorWithCode('rejected.command-failed', 'SIGKILL'));
});
