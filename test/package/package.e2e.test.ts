import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { ensureStack, project, projectArgs } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

const root = join(import.meta.dirname, '..', '..');
const manifest: { version: string } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const scratch = mkdtempSync(join(tmpdir(), 'paws-top-package-'));
const prefix = join(scratch, 'prefix');
const installed = join(prefix, 'bin', 'paws-top');
const options = {
  cwd: scratch,
  command: installed,
  env: { PATH: `${join(process.execPath, '..')}:${process.env.PATH}` },
};
let files: string[] = [];

async function install(): Promise<void> {
  const npm = (...args: string[]) => promisify(execFile)('npm', args, { cwd: root, env: plainEnvironment() });
  const { stdout } = await npm('pack', '--json', '--ignore-scripts', '--pack-destination', scratch);
  // npm 12 prints an object by package name, and older versions an array.
  const [{ filename, files: list }] = Object.values(JSON.parse(stdout)) as [
    { filename: string; files: { path: string }[] },
  ];
  files = list.map(({ path }) => path);
  await npm('install', '--global', '--offline', '--prefix', prefix, join(scratch, filename));
}

beforeAll(() => Promise.all([ensureStack(), install()]));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

test('the package contains the bundle and the stack, but no sources, tests or secrets', () => {
  for (const wanted of [
    'dist/cli.js',
    'compose/compose.yaml',
    'compose/Dockerfile',
    'compose/backend/dist/server.mjs',
    'dist/audit/package-lock.json',
    'dist/THIRD-PARTY-LICENCES',
    'LICENSE',
    'source/manual/ci.md',
  ]) {
    expect(files).toContain(wanted);
  }
  const strays = files.filter((path) =>
    /(^|\/)(test|source(?!\/manual\/)|node_modules|\.ci|\.github)\/|\.tsx?$|\.map$|metafiles|secret/.test(path),
  );
  expect(strays).toEqual([]);
});

test('the package works from another directory when installed into an empty prefix', async () => {
  const version = await runCli(['--version'], options);
  expect(version).toMatchObject({ code: 0, stdout: `${manifest.version}\n` });
  expect(version.stderr).toMatch(/^commit [0-9a-f]{12}(-dirty)?\n$/);
  const page = await runCli(['help', 'ci'], options);
  expect(page).toMatchObject({ code: 0, stdout: expect.stringContaining('runs-on:') });
  const status = await runCli(['status', '--json', '--wait', ...projectArgs], options);
  expect(status).toMatchObject({ code: 0, stderr: '' });
  expect(JSON.parse(status.stdout)).toMatchObject({ stack: project, verdict: { level: 'ok' } });
});

test('the installed package finds its included stack, so up has nothing to do', async () => {
  const up = await runCli(['up', 'full', '--yes'], { ...options, timeoutMs: 100_000 });
  expect(up).toMatchObject({ code: 0 });
  expectWithinMs(up.ms, 30_000);
});

test('an unsupported Node.js version gets a one-line error', async () => {
  const pretend = `Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '18.20.4' } })`;
  const { code, stderr } = await runCli(['--import', `data:text/javascript,${encodeURIComponent(pretend)}`, cli], {
    command: process.execPath,
  });
  expect(code).toBe(1);
  expect(stderr).toMatch(/^paws-top needs Node\.js 26 or newer; this is v.*\n$/);
});
