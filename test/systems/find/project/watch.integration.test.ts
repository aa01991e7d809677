/** Watches an ordinary project while `docker compose` changes it. Each test continues from the previous one. */
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import type { Report } from '../../../../source/model/report.ts';
import { postgresService } from '../../../evidence/errors/application.ts';
import { runCli, startCli } from '../../../helpers/cli.ts';
import { foreignStack } from '../../../helpers/foreign-stack.ts';
import { openTerminal, type PtyTerminal } from '../../../helpers/pty.ts';
import { stopProcess } from '../../../helpers/stop-process.ts';

const name = 'foreign-watched-shop';
const root = mkdtempSync(join(tmpdir(), 'paws-watch-'));
const cwd = join(root, 'docker');
const path = join(cwd, 'compose.yaml');
const debugLog = join(root, 'screen.log');
const shell = { FLAG: 'on', JOB_EXIT: '0' };
const env = { XDG_CACHE_HOME: join(root, 'cache'), XDG_STATE_HOME: join(root, 'state'), ...shell };

const app = {
  image: 'paws-top/nettools',
  init: true,
  entrypoint: ['sh', '-c', 'exec sleep 1000'],
  environment: {
    DATABASE_URL: 'postgres://postgres@db/postgres',
    PGVECTOR_HOST: 'pgvector',
    PGVECTOR_PORT: '5432',
    FLAG: '$FLAG',
  },
};
const worker = { ...app, depends_on: ['web'] };
const services = {
  db: { ...postgresService(), stop_signal: 'SIGINT' },
  migrate: {
    ...app,
    entrypoint: ['sh', '-c', 'echo revision 42 is unknown; exit $$CODE'],
    environment: { CODE: '$JOB_EXIT' },
    depends_on: { db: { condition: 'service_healthy' } },
  },
  web: {
    ...app,
    env_file: 'web.env',
    ports: ['127.0.0.1::3000'],
    depends_on: { migrate: { condition: 'service_completed_successfully' } },
  },
  ...Object.fromEntries(['a', 'b', 'c', 'd'].map((letter) => [`worker-${letter}`, worker])),
  pgvector: { ...postgresService(), profiles: ['vectors'] },
};
const text = stringify({ name, services });

const compose = (args: string, variables = {}) =>
  execa('docker', ['compose', ...args.split(' ')], { cwd, env: { ...shell, ...variables } });
const status = async (args: readonly string[] = [], folder = cwd): Promise<Report> =>
  JSON.parse((await runCli(['status', '--json', ...args], { cwd: folder, env })).stdout);
const findReason = ({ verdict }: Report, condition: string) =>
  verdict.reasons.find(({ code }) => code === `containers.${condition}`);
const readScreenLog = (): string[] => readFileSync(debugLog, 'utf8').split('\n');
const countComposeRuns = (): number => readScreenLog().filter((line) => / process +docker.compose/.test(line)).length;
const screenVerdict = (): string => readScreenLog().findLast((line) => /^\S+ verdict /.test(line)) ?? '';

/** Returns the line, and whether the command had to ask the engine itself. */
async function statusLine(...args: readonly string[]) {
  const log = join(root, 'line.log');
  rmSync(log, { force: true });
  const { stdout, code } = await runCli(['status', '--line', `--debug=${log}`, ...args], { cwd, env });
  return { stdout, code, hasPolled: readFileSync(log, 'utf8').includes('GET /containers') };
}

/** Runs `events --follow` until the test ends. */
async function followEvents(): Promise<() => string> {
  const { child, output } = startCli(['events', '--follow', '--json'], { cwd, env });
  onTestFinished(() => stopProcess(child));
  await expect.poll(() => output.stdout).toContain('monitor.started');
  return () => output.stdout.slice(output.stdout.indexOf('monitor.started'));
}

let screen: PtyTerminal;
beforeAll(async () => {
  for (const folder of [cwd, join(root, '.git')]) mkdirSync(folder);
  writeFileSync(path, text);
  writeFileSync(join(cwd, 'web.env'), 'MODE=dev\n');
  await compose('down --remove-orphans --volumes --timeout 0');
  // The name keeps another test's included stack from standing in.
  writeFileSync(join(cwd, '.paws-top.yaml'), `project: ${name}`);
  screen = openTerminal({ cwd, env, args: [`--debug=${debugLog}`] });
});
afterAll(async () => {
  await screen.quit();
  writeFileSync(path, text);
  await compose('down --remove-orphans --volumes --timeout 0');
  rmSync(root, { recursive: true });
});

test('a project that is down lists its services', async () => {
  await screen.waitFor((shown) => shown.includes(name) && shown.includes('worker-d'), 30_000);
  const report = await status();
  expect(report).toMatchObject({ stack: name, project: { state: 'stopped' } });
  expect(report.verdict).toMatchObject({ level: 'unknown', reasons: [{ code: 'containers.project-stopped' }] });
  expect(report.containers.map(({ isNotStarted }) => isNotStarted)).toEqual(Array(7).fill(true));
  // One run finds Compose, and one reads the files.
  expect(countComposeRuns()).toBeLessThanOrEqual(2);
});

test('only the database may be started, then the rest, and neither is an incident', async () => {
  const events = await followEvents();
  await compose('up --detach --wait db');
  const partial = await status(['--wait']);
  expect(partial.verdict.level).toBe('ok');
  expect(findReason(partial, 'not-started')?.members).toHaveLength(6);

  await compose('up --detach');
  const report = await status(['--wait']);
  // PGVECTOR_HOST names a service whose profile is off, which deserves no advice.
  expect(report.verdict).toEqual({ level: 'ok', reasons: [] });
  expect(report.evidence?.links).toContainEqual(expect.objectContaining({ address: 'pgvector:5432', problem: null }));
  expect(report.containers.slice(1, 3)).toMatchObject([
    { isJob: true },
    { ports: [{ hostIp: '127.0.0.1', port: 3000 }] },
  ]);
  await compose('up --detach --force-recreate --no-deps worker-b');
  await expect.poll(screenVerdict).toMatch(/ ok$/);
  expect(events()).not.toContain('"incident"');

  await compose('kill worker-a');
  await expect.poll(events).toContain('"incident"');
  await execa('docker', ['start', `${name}-worker-a-1`]);
});

test("the repository's root selects it beside a larger stack", async () => {
  const cache = { image: 'paws-top/redis', command: 'redis-server', scale: 2 };
  await foreignStack('foreign-watched-other', { 'compose.yaml': stringify({ services: { cache } }) });
  expect((await status([], root)).stack).toBe(name);
});

test('status --line prints what the screen shows, unless that is suspended or watches another stack', async () => {
  const answer = { stdout: `OK ${name}\n`, code: 0 };
  const ask = async () => ({ ...(await statusLine()), isShown: readScreenLog().join().includes('that is shown') });
  await expect.poll(ask).toEqual({ ...answer, hasPolled: false, isShown: true });
  expect(await statusLine('--project', 'no-such-stack')).toMatchObject({ code: 3, hasPolled: true });

  screen.signal('SIGSTOP');
  onTestFinished(() => screen.signal('SIGCONT'));
  expect(await statusLine()).toEqual({ ...answer, hasPolled: true });
});

test('the screen and status mark an edit, but not a value from the shell', async () => {
  writeFileSync(join(cwd, 'web.env'), 'MODE=test\n');
  await expect.poll(screenVerdict).toContain('web [containers.differs-from-file]');
  const runs = countComposeRuns();
  expect(runs).toBeGreaterThan(0);
  expect(findReason(await status(), 'differs-from-file')?.members).toEqual(['web']);
  expect(countComposeRuns()).toBe(runs);

  writeFileSync(path, stringify({ name, services: { ...services, mail: app } }));
  await expect.poll(screenVerdict).toContain('mail [containers.not-started]');
  const report = await status();
  expect(report.verdict.level).toBe('ok');
  expect(findReason(report, 'differs-from-file')?.members).toEqual(['mail', 'web']);
});

test('broken YAML is a note with its line, until it is repaired', async () => {
  writeFileSync(path, text);
  appendFileSync(path, 'oops: [');
  await expect.poll(screenVerdict).toContain('[containers.file-invalid]');
  const report = await status();
  expect(report.verdict.level).toBe('ok');
  expect(findReason(report, 'file-invalid')?.text).toContain(`line ${text.split('\n').length}`);

  writeFileSync(path, text);
  writeFileSync(join(cwd, 'web.env'), 'MODE=dev\n');
  await expect.poll(screenVerdict).toMatch(/ ok$/);
});

test('a one-off container is named, and a removed database that is needed is down', async () => {
  await compose(`run --detach --no-deps --name ${name}-report worker-a`);
  await compose('rm --stop --force --volumes db');
  const report = await status();
  expect(report.oneOffs).toMatchObject([{ service: 'worker-a', isJob: true }]);
  expect(findReason(report, 'one-off')?.members).toEqual([`${name}-report`]);
  expect(report.verdict.level).toBe('down');
  await expect.poll(screenVerdict).toMatch(/verdict +down/);
});

test('after down, the project is stopped and nothing is missing', async () => {
  await compose('down --remove-orphans');
  await expect.poll(screenVerdict).toMatch(/ unknown; [^;]*\[containers.project-stopped\]$/);
});

test('a failed job is the cause of all that waits for it, and is quoted', async () => {
  await expect(compose('up --detach', { JOB_EXIT: '1' })).rejects.toThrow('migrate');
  const { verdict, containers } = await status();
  const roots = verdict.reasons.filter(({ level, cause }) => level !== 'ok' && cause === undefined);
  expect(roots).toMatchObject([{ member: 'migrate', evidence: [expect.stringContaining('revision 42 is unknown')] }]);
  expect(containers[2]?.waitsFor).toEqual([{ service: 'migrate', until: 'completed' }]);
});
