import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runCli, startCli } from '../../helpers/cli.ts';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';
import { openTerminal } from '../../helpers/pty.ts';
import { createSuiteFolder } from '../../helpers/temporary-folder.ts';

const project = 'scaled-replicas';
const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:
  cache:
    image: paws-top/redis:latest
    entrypoint: [redis-server, --save, "", --protected-mode, "no"]
    healthcheck: { disable: true }
  api:
    image: paws-top/redis:latest
    network_mode: none
    stop_signal: SIGKILL
    entrypoint: [sh, -c, "echo hello from $$HOSTNAME; exec sleep 999"]
    healthcheck: { disable: true }
    deploy: { replicas: 3 }
`,
});

const state = createSuiteFolder();
const env = { XDG_STATE_HOME: state };
const run = (...args: readonly string[]) => runCli([...args, '--project', project], { env });
const prefixes = (text: string): readonly string[] => (text.match(/\bapi\S*(?= .*hello)/g) ?? []).sort();
const longPoll = { timeout: 30_000 };

test('up counts containers, and shows each replica', async () => {
  const { code, stderr } = await run('up', '--yes', '--compose-file', join(await stack.folder(), 'compose.yaml'));
  expect({ code, stderr }).toEqual({
    code: 0,
    stderr: expect.stringMatching(/api-3: running.*is up: 4 containers\n$/s),
  });
});

test('logs name each replica, and select one replica or all, also from an archive', async () => {
  const archive = join(state, 'archive');
  expect((await run('logs', '--archive', archive, '--no-follow')).code).toBe(0);
  for (const from of [['--no-follow'], ['--from', archive]]) {
    const [all, single] = await Promise.all([run('logs', 'api', ...from), run('logs', 'api-2', '--json', ...from)]);
    expect(prefixes(all.stdout)).toEqual(['api-1', 'api-2', 'api-3']);
    expect(JSON.parse(single.stdout)).toMatchObject({
      service: 'api',
      replica: 'api-2',
      container: `${project}-api-2`,
    });
  }
});

test('on the screen, l on a replica shows only its lines', async () => {
  const terminal = openTerminal({ args: ['--project', project], env });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/ api-3 /, longPoll.timeout);
  const selected = (screen: string): string => screen.split('\n')[terminal.inverseRow()] ?? '';
  terminal.press('1');
  await terminal.waitFor((screen) => / api-1 /.test(selected(screen)), longPoll.timeout);
  terminal.press('l');
  await terminal.waitFor(/Logs ── api-1 · following.*hello/s, longPoll.timeout);
  expect(prefixes(terminal.screen())).toEqual(['api-1']);
});

test('a killed replica is named in the verdict, the report and the events', async () => {
  execFileSync('docker', ['kill', `${project}-api-2`]);
  // Read the events first: the engine keeps only its last 256, and other test files add to them.
  await vi.waitFor(async () => {
    const { stdout } = await run('events', '--no-follow');
    expect(stdout).toMatch(/api-2 killed/);
    expect(stdout).not.toMatch(/ api /);
  }, longPoll);

  const report = await stack.waitForReport(({ verdict }) =>
    verdict.reasons.some(({ system }) => system === 'containers'),
  );
  expect(report.verdict.reasons.map(({ member }) => member)).toEqual(['api-2']);
  expect(report.containers.map(({ service, replica }) => [service, replica])).toEqual([
    ...['api-1', 'api-2', 'api-3'].map((replica) => ['api', replica]),
    ['cache', undefined],
  ]);
  const status = await run('status');
  expect(status.stdout.match(/^\W*api-\d/gm)).toHaveLength(3);
});

function follow(...args: readonly string[]): () => string {
  const { child, output } = startCli([...args, '--project', project], { env });
  onTestFinished(() => void child.kill());
  return () => output.stdout;
}

test('scaling a monitored member renames it without reporting a leader change', async () => {
  const scale = (count: number) =>
    stack.compose('up', '--detach', '--no-recreate', '--scale', `cache=${count}`, 'cache');
  const [events, logs] = [follow('events', '--follow'), follow('logs', 'cache')];
  await expect.poll(events, longPoll).toMatch(/watching/);
  await expect.poll(logs, longPoll).toMatch(/\bcache .*Ready to accept/);

  await scale(2);
  const report = await stack.waitForReport(({ containers }) => containers.length === 5);
  expect(report.redis?.members.map(({ name }) => name)).toEqual([`${project}-cache-1`, `${project}-cache-2`]);
  await expect.poll(logs, longPoll).toMatch(/\bcache-2 .*Ready to accept/);
  await expect.poll(events, longPoll).toMatch(/cache-2 (appeared|started)/);

  await scale(1);
  await expect.poll(events, longPoll).toMatch(/cache-2 removed/);
  expect((await run('events', '--no-follow')).stdout).toMatch(/cache-2 removed/);
  expect(events().split('watching')[1]).not.toMatch(/cache(-1)? /);
});
