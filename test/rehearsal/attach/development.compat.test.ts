/** Attaching on a developer's machine: to a container with a file watcher, and on a kernel like Docker Desktop's. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { runCli } from '../../helpers/cli.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { attachInProcess, builtAgentFile } from './attach-in-process.ts';
import { shopForFile } from './shop-for-file.ts';
import { patience, startTrace } from './start-trace.ts';

const project = 'paws-attach-development';
const shop = await shopForFile(project, 'development');
const { docker, nameOf, request } = shop;
const projectArgs = ['--project', project, '--yes'];
const rehearseArgs = ['rehearse', '--attach', 'web', ...projectArgs, '--app-write', shop.urlOf('web', 'order/{id}')];

const trace = () => startTrace(['web', '--project', project]);
const waitForWeb = () => vi.waitFor(() => request('web', 'order/0'), patience);
const readStart = () => docker('inspect', '-f', '{{.State.StartedAt}}', nameOf('web'));
const readSessionPid = async () => (await request('web', 'session')).split(' ')[0];
const countSessions = (pid = '') => shop.queryServer(`select count(*) from pg_stat_activity where pid = ${pid}`);

/** These scripts make the helper's programs behave as on a kernel that lacks an option. */
const withoutDestroy = { ss: 'case $1 in *K*) exit 0 ;; esac; exec /usr/bin/ss "$@"' };
const rejectZones =
  'rules=$(cat); case $rules in *--zone*) exit 1 ;; esac; echo "$rules" | /usr/sbin/$(basename $0) "$@"';
const withoutZones = { 'iptables-nft-restore': rejectZones, 'iptables-legacy-restore': rejectZones };

async function attachWithPrograms(scripts: Readonly<Record<string, string>>) {
  const prelude = `process.env.PATH = '/tmp:' + process.env.PATH;
    for (const [name, script] of Object.entries(${JSON.stringify(scripts)}))
      require('node:fs').writeFileSync('/tmp/' + name, '#!/bin/sh\\n' + script, { mode: 0o755 });`;
  const file = pathToFileURL(join(await shop.folder(), 'agent.cjs'));
  await writeFile(file, prelude + (await readFile(builtAgentFile, 'utf8')));
  const listener = { onStep: vi.fn(), onBatch() {}, onDetached: () => expect.unreachable() };
  return { ...listener, attached: await attachInProcess(project, 'web', listener, file) };
}

test('without ss -K, idle connections are closed at both ends before their next use', async () => {
  const startedAt = await readStart();
  const pid = await readSessionPid();
  const cacheSession = await request('web', 'cacheSession');
  const { attached } = await attachWithPrograms(withoutDestroy);

  await expect.poll(() => countSessions(pid)).toBe('0');
  expect(await docker('exec', nameOf('cache'), 'redis-cli', 'client', 'list', 'id', cacheSession)).toBe('');
  expect(await readSessionPid()).not.toBe(pid);
  await attached.detach();
  expect(await shop.hasRules('web')).toBe(false);
  expect(await readStart()).toBe(startedAt);
});

test('without zones either, the user is told, and the server is freed after the next use', async () => {
  const pid = await readSessionPid();
  const { attached, onStep } = await attachWithPrograms({ ...withoutDestroy, ...withoutZones });
  expect(onStep).toHaveBeenCalledWith(expect.stringContaining('idle connection'));
  await waitForWeb();
  await expect.poll(() => countSessions(pid)).toBe('0');
  await attached.detach();
});

test.each([
  ['trace', ['trace', 'web', ...projectArgs], /tracing web/],
  // Its only trial leaves the connections to PostgreSQL open.
  ['rehearsal', [...rehearseArgs, '--only', 'redis:demotion'], /learning/],
])('the end of a %s waits for an open transaction', async (_, args, attachedText) => {
  const terminal = openTerminal({ args });
  onTestFinished(terminal.close);
  await terminal.waitFor(attachedText, patience.timeout);
  const cacheSession = await request('web', 'cacheSession');
  await request('web', 'begin');
  terminal.signal('SIGINT');
  await expect.poll(() => request('web', 'cacheSession'), patience).not.toBe(cacheSession);
  await request('web', 'commit');
  expect((await terminal.exit).code).toBe(130);
  await waitForWeb();
});

test('a black hole beside a trace gives no verdict on the application', async () => {
  const running = trace();
  await running.waitForStep();
  const args = ['drill', 'postgres-blackhole', ...projectArgs, '--json', '--app', shop.urlOf('web', 'order/0')];
  const { code, stdout, stderr } = await runCli(args, { timeoutMs: 150_000 });
  await running.stop();
  expect(code, stderr + stdout).toBe(3);
  expect(JSON.parse(stdout)).toMatchObject({ apps: [{ unproven: 'attached' }] });
});

async function makeWebFragile(): Promise<void> {
  await waitForWeb();
  await docker('exec', nameOf('web'), 'touch', '/tmp/fragile');
  onTestFinished(async () => void (await docker('exec', nameOf('web'), 'rm', '/tmp/fragile')));
}

test('an application that crashes under a file watcher is restarted', async () => {
  await makeWebFragile();
  expect(await trace().readErrorCode()).toBe('not-running.client-exited');
  await waitForWeb();
});

test('the watchdog restarts one that crashes because paws-top was killed', async () => {
  const startedAt = await readStart();
  const running = trace();
  await running.waitForStep();
  await makeWebFragile();
  running.child.kill('SIGKILL');
  await expect.poll(readStart, patience).not.toBe(startedAt);
  await waitForWeb();
});

test('a rehearsal reports such a crash as an exit, and leaves the application running', async () => {
  await makeWebFragile();
  const args = [...rehearseArgs, '--only', 'postgres:outage', '--json'];
  const { code, stdout, stderr } = await runCli(args, { timeoutMs: 150_000 });
  expect(code, stderr + stdout).toBe(1);
  const { rehearsal }: DrillReport = JSON.parse(stdout);
  expect(rehearsal?.trials).toMatchObject([{ kind: 'outage', outcome: 'exited' }]);
  await waitForWeb();
});
