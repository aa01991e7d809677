import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseEnv } from 'node:util';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { secretsFilePath } from '../../source/platform/compose/secrets.ts';
import { projectStateDir } from '../../source/platform/state-dir.ts';
import { unpackBundle } from '../helpers/bundle.ts';
import { runCli } from '../helpers/cli.ts';
import { commandLines } from '../helpers/command-lines.ts';
import { cli, openTerminal, plainEnvironment } from '../helpers/pty.ts';
import { docker, ensureStack, project, projectArgs, stackLabels } from '../helpers/stack.ts';

/** The members' passwords, by variable name. */
let secrets: ReadonlyMap<string, string>;

beforeAll(async () => {
  await ensureStack();
  const values = parseEnv(readFileSync(secretsFilePath(process.env, project), 'utf8'));
  secrets = new Map(Object.entries(values).filter((entry): entry is [string, string] => entry[1] !== undefined));
  expect(secrets.size).toBeGreaterThan(3);
  expect(Math.min(...[...secrets.values()].map(({ length }) => length))).toBeGreaterThan(10);
});

/** Returns the names of the secrets that occur in a text, whether plain, base64-encoded or URL-encoded. */
function foundIn(text: string): readonly string[] {
  // Inside a longer base64 text, a secret has one of three alignments, and its ends depend on the adjacent bytes.
  const encoded = (secret: string) =>
    [0, 1, 2].map((shift) =>
      Buffer.from(' '.repeat(shift) + secret)
        .toString('base64')
        .slice(4, -4),
    );
  const forms = (secret: string) => [secret, encodeURIComponent(secret), ...encoded(secret)];
  return [...secrets].filter(([, secret]) => forms(secret).some((form) => text.includes(form))).map(([name]) => name);
}

test('the leak detector finds a secret in a URL and in base64', () => {
  for (const [name, secret] of secrets) {
    expect(foundIn(`postgres://postgres:${secret}@patroni1`)).toContain(name);
    for (const user of ['a', 'ab', 'abc']) {
      expect(foundIn(Buffer.from(`${user}:${secret}`).toString('base64'))).toContain(name);
    }
  }
});

test.concurrent.each(
  [
    ['status', '--json'],
    ['doctor'],
    ['doctor', '--json'],
    ['profile', 'minimal', '--dry-run', '--json'],
    ['drill', '--list'],
    ['drill', '--history'],
    ['logs', '--no-follow', '--since', '10m'],
    ['logs', '--no-follow', '--since', '10m', '--json'],
  ].map((args) => [args.join(' '), args] as const),
)('the output contains no secret: %s', async (_, args) => {
  const { stdout, stderr } = await runCli([...args, ...projectArgs]);
  expect(stdout.length).toBeGreaterThan(20);
  expect(foundIn(stdout + stderr)).toEqual([]);
});

function createTemporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-secrets-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

test.each([[['status']], [['drill', 'cascade', '--dry-run', '--json']], [['profile', 'minimal', '--dry-run']]])(
  'neither the output nor the debug log of %j contains a secret',
  async (args) => {
    const path = join(createTemporaryFolder(), 'debug.log');
    const { stdout, stderr } = await runCli([...args, '--debug', path, ...projectArgs]);
    expect(stdout.length).toBeGreaterThan(20);
    const log = readFileSync(path, 'utf8');
    expect(log).toMatch(/ docker +GET \/containers/);
    expect(log).toContain('recognised as patroni');
    expect(foundIn(stdout + stderr + log)).toEqual([]);
  },
);

test('no file of the bundle contains a secret', async () => {
  const path = join(createTemporaryFolder(), 'report.tar.gz');
  await runCli(['doctor', '--bundle', path, ...projectArgs], { timeoutMs: 120_000 });
  const { names, read, recording } = unpackBundle(path);
  expect(names).toEqual(['debug.log', 'doctor.json', 'recording.paws', 'versions.json']);
  for (const topic of ['docker', 'http', 'postgres', 'redis']) expect(read('debug.log')).toContain(`Z ${topic} `);
  expect(foundIn(names.map(read).join('\n'))).toEqual([]);

  // The recording is compressed, so its last snapshot is searched in the form that is replayed.
  const { stdout } = await runCli(['replay', recording, '--json']);
  expect(stdout).toContain('patroni1');
  expect(foundIn(stdout)).toEqual([]);
});

test('no state file except the secrets file contains a secret', () => {
  const folder = projectStateDir(process.env, project);
  const kept = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name));
  const files = kept.filter((path) => path !== secretsFilePath(process.env, project));
  expect(kept.length).toBe(files.length + 1);
  expect(files.filter((path) => foundIn(readFileSync(path, 'latin1')).length > 0)).toEqual([]);
});

test('no screen or dialog shows a secret', async () => {
  const terminal = openTerminal({ args: projectArgs, columns: 200, rows: 60 });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/● OK/, 30_000);
  const found = new Set<string>();
  const scanScreen = () => {
    for (const name of [...foundIn(terminal.screen()), ...foundIn(terminal.sent())]) found.add(name);
  };
  // Match both the top and the bottom, because a frame may be only partly drawn.
  const hasNoDialog = (screen: string) =>
    /1 Containers ── [\s\S]*\n.* ↑↓ move .*$/.test(screen) &&
    !/(Actions|Profiles|Connection strings|Back up database|Failure drills) ── /.test(screen);
  /** Opens a dialog, scans it for secrets once it is visible, and closes it. */
  const visit = async (key: string, shows: RegExp, behind: RegExp | typeof hasNoDialog = hasNoDialog) => {
    terminal.press(key);
    await terminal.waitFor(shows, 30_000);
    scanScreen();
    // Wait until it has closed, because a key right after Esc is read as part of an escape sequence.
    terminal.press('Esc');
    await terminal.waitFor(behind);
  };
  for (const [pane, details] of [
    ['1', /── Containers ──/],
    ['2', /etcd1 ── etcd ──/],
    ['3', /patroni1 ── Patroni ──/],
    ['4', /redis1 ── Redis ──/],
    ['5', /Events ── /],
  ] as const) {
    terminal.press(pane);
    await visit('Enter', details);
    await visit('x', /Actions ── /);
  }
  terminal.press('3');
  terminal.press('x');
  await terminal.waitFor(/Actions ── /);
  terminal.press('back up');
  await terminal.waitFor(/Actions ── .*: back up/);
  terminal.press('Enter');
  await terminal.waitFor(/Back up database ── /);
  terminal.press('^U');
  terminal.press(join(tmpdir(), 'nothing-is-written.sql'));
  terminal.press('Enter');
  await terminal.waitFor(/› back up/, 30_000);
  await visit('→', /pg_dumpall --no-password/, /> \S*nothing-is-written/);
  for (const behind of [/Actions ── .*: back up/, hasNoDialog]) {
    terminal.press('Esc');
    await terminal.waitFor(behind);
  }
  await visit('P', /Profiles ── /);
  await visit('o', /Connection strings ── /);
  await visit('D', /Doctor ── (?!checking)/);
  await visit('!', /Failure drills ── /);
  scanScreen();
  expect([...found]).toEqual([]);
});

function isInContainer(pid: string, containers: readonly { readonly Id: string }[]): boolean {
  const cgroups = readFileSync(`/proc/${pid}/cgroup`, 'utf8');
  return containers.some(({ Id }) => cgroups.includes(Id));
}

test('no secret is in any command line while a backup is made', async () => {
  const folder = createTemporaryFolder();
  const containers = await docker.listContainers({ filters: { label: stackLabels } });
  const args = [cli, 'backup', join(folder, 'x.sql'), ...projectArgs];
  const child = spawn(process.execPath, args, { env: plainEnvironment(), stdio: 'ignore' });
  const ended = once(child, 'exit');
  const lines = new Set<string>();
  let hasSeenDump = false;
  while (child.exitCode === null && child.signalCode === null) {
    // Every process is scanned: no other stack has these passwords. Another stack's backup does not count as this one.
    for (const line of commandLines()) lines.add(line);
    hasSeenDump ||= commandLines((pid) => isInContainer(pid, containers)).some((line) => line.includes('pg_dumpall'));
    await pause(5);
  }
  expect(await ended).toEqual([0, null]);
  expect(hasSeenDump).toBe(true);
  expect([...lines].filter((line) => foundIn(line).length > 0).map((line) => line.slice(0, 40))).toEqual([]);
});
