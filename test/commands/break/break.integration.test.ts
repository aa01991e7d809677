import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { openJournal } from '../../../source/journal/journal.ts';
import { runCli } from '../../helpers/cli.ts';
import { foreignStack } from '../../helpers/foreign-stack.ts';
import { queryPostgres } from '../../helpers/postgres-client.ts';
import { cli, plainEnvironment } from '../../helpers/pty.ts';
import { password, singlePostgresForFile } from '../../helpers/single-postgres.ts';
import { createSuiteFolder } from '../../helpers/temporary-folder.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';

const project = 'held-faults';
const { container, readState } = singlePostgresForFile(project);
const env = { XDG_STATE_HOME: createSuiteFolder() };

const stackArgs = ['--project', project, '--json'];
const paws = (...args: string[]) => runCli([...stackArgs, ...args], { env, timeoutMs: 170_000 });
const listFaults = async () => (await openJournal({ env, project }).list()).entries;
const errorCodeIn = (stderr: string): unknown => JSON.parse(stderr.trim().split('\n').at(-1) ?? '').error.code;
const patiently = { timeout: 60_000, interval: 100 };

/** Starts Node.js in a process group of its own, and waits for its first line. */
async function startUntilLine(args: readonly string[], stdin: 'pipe' | 'ignore' = 'pipe') {
  const child = spawn(process.execPath, args, { env: plainEnvironment(env), stdio: [stdin], detached: true });
  onTestFinished(() => void child.kill('SIGKILL'));
  if (child.stdout === null || child.stderr === null) throw new Error('the output is not piped');

  const ended = Promise.all([once(child, 'exit'), text(child.stderr)]).then(([[code], stderr]) => ({ code, stderr }));
  const first = await Promise.race([once(createInterface(child.stdout), 'line'), ended]);
  if (!Array.isArray(first)) throw new Error(first.stderr);
  return { child, pid: child.pid ?? Number.NaN, line: String(first[0]), ended };
}

const breakArgs = (fault: string) => [cli, ...stackArgs, 'break', fault, 'postgres.primary', '--yes'];

async function queryDatabase(url: string): Promise<unknown> {
  const [row] = await queryPostgres(url, 'select current_user, current_database()');
  return row;
}

afterEach(async () => {
  await expect.poll(listFaults, patiently).toEqual([]);
  expect(await readState()).toBe('running');
});

test('a fault is held until the input closes, and the settings from env work as soon as break returns', async () => {
  const { variables } = JSON.parse((await paws('env')).stdout);
  expect(variables).toMatchObject({ PGHOST: '127.0.0.1', PGPASSWORD: password });

  const { child, line, ended } = await startUntilLine(breakArgs('kill'));
  expect(JSON.parse(line)).toMatchObject({ schema: 1, stack: project, fault: 'kill', targets: ['db'] });
  await expect(queryDatabase(variables.DATABASE_URL)).rejects.toThrow();

  child.stdin?.end();
  expect(await ended).toMatchObject({ code: 0 });
  expect(await queryDatabase(variables.DATABASE_URL)).toEqual({ current_user: 'clerk', current_database: 'books' });
});

test('a command runs during the fault, and its exit code is passed on', async () => {
  const script = `docker inspect --format '{{.State.Status}}' ${project}-db-1; exit 7`;
  const args = ['break', 'pause', 'db', '--yes', '--project', project, '--', 'sh', '-c', script];
  const { code, stdout } = await runCli(args, { env });
  expect({ code, lines: stdout.trim().split('\n') }).toEqual({ code: 7, lines: [expect.any(String), 'paused'] });
});

test('a command that outlasts the limit fails, although it exits with 0', async () => {
  const script = `until docker inspect --format '{{.State.Status}}' ${project}-db-1 | grep -q running; do sleep 0.2; done`;
  const { code, stderr } = await paws('break', 'pause', 'db', '--yes', '--timeout', '1s', '--', 'sh', '-c', script);
  expect({ code, error: errorCodeIn(stderr) }).toEqual({ code: 1, error: 'timeout.fault-expired' });
});

test('with /dev/null as input, the fault stays until SIGHUP', async () => {
  const { child, ended } = await startUntilLine(breakArgs('pause'), 'ignore');
  expect((await paws('status')).code).not.toBe(0);
  expect(await readState()).toBe('paused');

  child.kill('SIGHUP');
  expect(await ended).toMatchObject({ code: 130 });
});

test('a fault that heal undoes ends break with an error', async () => {
  const { ended } = await startUntilLine(breakArgs('pause'));
  await runCli(['heal', '--project', project], { env });
  const { code, stderr } = await ended;
  expect({ code, error: errorCodeIn(stderr) }).toEqual({ code: 1, error: 'rejected.fault-ended-early' });
});

test('a fault that another program undoes is reported at the end', async () => {
  const { child, ended } = await startUntilLine(breakArgs('pause'));
  await container.unpause();
  child.stdin?.end();
  const { code, stderr } = await ended;
  expect({ code, error: errorCodeIn(stderr) }).toEqual({ code: 1, error: 'rejected.fault-ended-early' });
});

test('an undo that fails is an error, and the watchdog completes it later', async () => {
  const port = Number((await container.inspect()).NetworkSettings.Ports['5432/tcp']?.[0]?.HostPort);
  const { child, ended } = await startUntilLine(breakArgs('kill'));
  // The engine cannot start the container while its port is taken.
  const squatter = createServer((socket) => socket.destroy());
  const takePort = () => once(squatter.listen(port, '127.0.0.1'), 'listening');
  await vi.waitFor(takePort, patiently);

  child.stdin?.end();
  const { code, stderr } = await ended.finally(() => squatter.close());
  expect({ code, error: errorCodeIn(stderr) }).toEqual({ code: 1, error: 'rejected.undo-failed' });
  expect(await paws('status', '--wait', '--no-heal')).toMatchObject({ code: 0 });
});

const testModule = pathToFileURL(join(cli, '..', 'testing', 'index.mjs'));
const worker = `
  const { holdFault } = await import('${testModule}');
  await holdFault('pause', 'db', { project: '${project}' });
  console.log(process.pid);
  setTimeout(() => {}, 120_000);`;
const workerArgs = ['--input-type=module', '--eval', worker];
const runner = `require('node:child_process').spawn(process.execPath, ${JSON.stringify(workerArgs)}, { stdio: 'inherit' })`;

test.each([
  ['paws-top', breakArgs('pause'), 1],
  ['a test runner', workerArgs, 1],
  ['a test runner whose worker lives on', ['--eval', runner], 1],
  ['the process group of both', workerArgs, -1],
])('after SIGKILL of %s, the fault is undone', async (victim, args, sign) => {
  const { pid, line } = await startUntilLine(args);
  if (args.includes(runner)) onTestFinished(() => void process.kill(Number(line)));
  expect(await readState()).toBe('paused');

  const killedAt = performance.now();
  process.kill(sign * pid, 'SIGKILL');
  await expect.poll(readState, patiently).toBe('running');
  checkSpeedGoal(`undo after SIGKILL of ${victim}`, performance.now() - killedAt, 10_000);
});

test.each([
  [['pause', 'db'], 'usage.confirmation-required'],
  [['pause', 'db', '--yes', '--read-only'], 'usage.read-only'],
  [['pause', 'bd', '--yes'], 'usage.unknown-member'],
])('break %j is refused with %s', async (args, error) => {
  const { code, stdout, stderr } = await paws('break', ...args);
  expect({ code, stdout, error: errorCodeIn(stderr) }).toEqual({ code: 64, stdout: '', error });
});

test('the guard refuses to kill the only copy of data', async () => {
  const cache = { image: 'paws-top/redis', command: 'redis-server --protected-mode no --save ""', user: 'root' };
  await foreignStack('held-in-memory', { 'compose.yaml': JSON.stringify({ services: { cache } }) });
  const args = ['--project', 'held-in-memory', '--json'];
  await runCli(['status', '--wait', ...args], { env });

  const { code, stdout, stderr } = await runCli(['break', 'kill', 'cache', '--yes', ...args], { env });
  expect({ code, stdout, error: errorCodeIn(stderr) }).toEqual({
    code: 1,
    stdout: '',
    error: 'precondition.volatile-data',
  });
});
