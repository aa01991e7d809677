import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Metafile } from 'esbuild';
import stringWidth from 'string-width';
import { expect, onTestFinished, test } from 'vitest';
import { singleWidthPattern } from '../../source/base/single-width.ts';
import { runCli } from '../helpers/cli.ts';
import { openTerminal } from '../helpers/pty.ts';
import { startAuditRegistry } from './audit-registry.ts';

type LockedPackage = { readonly name: string; readonly version: string; readonly resolved?: string };

const root = join(import.meta.dirname, '..', '..');
const readJson = <T>(path: string): T => JSON.parse(readFileSync(join(root, path), 'utf8'));

const { packages } = readJson<{ packages: Record<string, LockedPackage> }>('package-lock.json');
const inputs = readJson<Metafile[]>('dist/metafiles.json').flatMap((metafile) => Object.keys(metafile.inputs));
/** The folders of the bundled packages, as the lock file names them. */
const bundled = [
  ...new Set(inputs.flatMap((input) => input.match(/(node_modules\/(@[^/]+\/)?[^/]+\/)+/)?.[0] ?? [])),
].map((folder) => folder.slice(0, -1));

test('npm audit submits every bundled package at its bundled version, and reports an advisory', async () => {
  const { url, submitted } = await startAuditRegistry();
  const args = ['audit', '--json', '--prefix', join(root, 'dist/audit'), '--registry', url];
  const { code, stdout } = await runCli(args, { command: 'npm' });

  expect(code).toBe(1);
  expect(Object.keys(JSON.parse(stdout).vulnerabilities)).toEqual(['pg-protocol']);
  const expected = bundled.map((folder) => readJson<LockedPackage>(`${folder}/package.json`));
  expect(expected.length).toBeGreaterThan(100);
  expect(new Set(Object.entries(submitted).flatMap(([name, all]) => all.map((each) => `${name}@${each}`)))).toEqual(
    new Set(expected.map(({ name, version }) => `${name}@${version}`)),
  );
});

test('the lock file names no registry', () => {
  expect(Object.values(packages).flatMap(({ resolved }) => resolved ?? [])).toEqual([]);
});

// Every end-to-end test runs dockerode without ssh2 and BuildKit. This fails if an update bypasses a replacement.
test('the bundle replaces exactly six modules', () => {
  expect(new Set(inputs.filter((input) => input.startsWith('replaced:')))).toEqual(
    new Set([
      'replaced:node:http',
      'replaced:ssh2',
      'replaced:./session',
      'replaced:./utils',
      'replaced:string-width',
      'replaced:@alcalzone/ansi-tokenize',
    ]),
  );
  expect(inputs.filter((input) => /\/ssh2\/|dockerode\/lib\/session/.test(input))).toEqual([]);
});

test('every character on the fast path of string-width is one column wide', () => {
  const characters = Array.from({ length: 0x1_00_00 }, (_, code) => String.fromCharCode(code));
  expect(characters.filter((each) => singleWidthPattern.test(each) && stringWidth(each) !== 1)).toEqual([]);
});

test('the built screen loads string-width for wide text and keeps its borders aligned', async () => {
  const terminal = openTerminal({ args: ['replay', 'demo'] });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/patroni1/);
  terminal.press('/');
  await terminal.waitFor(/▏/);
  terminal.press('日本語');
  await terminal.waitFor((screen) =>
    screen.split('\n').some((line) => /^╭.*日本語.*╮$/.test(line) && stringWidth(line) === 120),
  );
});

test('on native Windows, the command advises WSL first, and still does what it can', async () => {
  const env = {
    NODE_OPTIONS: "--import=data:text/javascript,Object.defineProperty(process,'platform',{value:'win32'})",
  };
  const { code, stdout, stderr } = await runCli(['replay', 'demo', '--json'], { env });
  expect(code).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({ verdict: { level: 'ok' } });
  expect(stderr).toMatch(/^paws-top: .*wsl --install.*\n$/);
});

test('paws-top/test keeps Node.js from reading --env-file itself', async () => {
  const { runDrill } = await import(join(root, 'dist/testing/index.mjs'));
  const args = ['--env-file', join(root, 'no-such.env')];
  // Node.js would exit with 9 for the missing file, before paws-top could reject the flag.
  await expect(runDrill('redis-master-kill', { args })).rejects.toMatchObject({
    code: 'usage.unknown-flag',
    message: expect.stringContaining('use --vars-file'),
  });
});
