import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

const root = join(import.meta.dirname, '..', '..');
const asWindows = "--import=data:text/javascript,Object.defineProperty(process,'platform',{value:'win32'})";

/** Runs prepare.mjs in a clone without node_modules, where it cannot start npm. */
function prepare(args: readonly string[], env: Record<string, string> = {}) {
  const cwd = createTestFolder();
  cpSync(join(root, 'source/build'), join(cwd, 'source/build'), { recursive: true });
  cpSync(join(root, 'package.json'), join(cwd, 'package.json'));
  writeFileSync(join(cwd, 'package-lock.json'), '{}');
  return runCli(args, { command: process.execPath, cwd, env: { ...env, PATH: cwd } });
}

const script = 'source/build/prepare.mjs';
const stackFrame = /^ +at /m;

test.each([
  ['npm start', ['start'], {}],
  ['a global installation', [], { npm_package_resolved: 'clone' }],
])('on native Windows, %s advises WSL', async (_name, args, env) => {
  const { code, stderr } = await prepare([asWindows, script, ...args], env);
  expect(code).toBe(1);
  expect(stderr).toContain('wsl --install');
  expect(stderr).not.toMatch(stackFrame);
});

test('on native Windows, npm ci succeeds', async () => {
  expect(await prepare([asWindows, script])).toMatchObject({ code: 0, stderr: '' });
});

test('a failure of npm is reported without a stack trace', async () => {
  const { code, stderr } = await prepare([script, 'start']);
  expect(code).toBe(1);
  expect(stderr).toContain('ENOENT');
  expect(stderr).not.toMatch(stackFrame);
});

test.each([
  ['npm start', ['start'], {}],
  ['a global installation', [], { npm_package_resolved: 'clone' }],
  ['npm ci', [], {}],
])('on an older Node.js, %s names the version that is required', async (_name, args, env) => {
  const asOlder = "--import=data:text/javascript,Object.defineProperty(process.versions,'node',{value:'24.1.0'})";
  const { code, stderr } = await prepare([asOlder, script, ...args], env);
  expect(code).toBe(1);
  expect(stderr).toMatch(/^paws-top: Node\.js 26 or newer is required, .*\n$/);
});
