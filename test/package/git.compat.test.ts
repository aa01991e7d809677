import { execFile, execFileSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { plainEnvironment } from '../helpers/pty.ts';

// npm builds a git dependency in its own clone, and links, unpacks and runs it differently for each install method.

const root = join(import.meta.dirname, '..', '..');
const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'paws-top-git-')));
const repository = join(scratch, 'repository');
const url = `git+file://${repository}`;
const cache = join(scratch, 'cache');
const env = plainEnvironment({ npm_config_cache: cache, npm_config_prefer_offline: 'true' });
/** These tools are not needed for a build and make up most of the install. */
const tools = ['@biomejs/biome', 'knip', 'node', 'typescript', 'vitest'];

const git = (cwd: string, ...args: string[]) => execFileSync('git', args, { cwd, encoding: 'utf8' });

beforeAll(() => {
  // Copy the working tree, including uncommitted changes.
  for (const file of git(root, 'ls-files', '--cached', '--others', '--exclude-standard', '-z').split('\0')) {
    if (file !== '') cpSync(join(root, file), join(repository, file));
  }
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  for (const tool of tools) delete manifest.devDependencies[tool];
  writeFileSync(join(repository, 'package.json'), JSON.stringify(manifest));
  git(repository, 'init', '--quiet');
  git(repository, 'add', '--all');
  git(repository, '-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '--quiet', '--message=tree');
  // Share npm's download cache, but keep the npx cache in this test's directory so that it is removed.
  const userCache = execFileSync('npm', ['config', 'get', 'cache'], {
    env: plainEnvironment(),
    encoding: 'utf8',
  }).trim();
  mkdirSync(join(userCache, '_cacache'), { recursive: true });
  mkdirSync(cache);
  symlinkSync(join(userCache, '_cacache'), join(cache, '_cacache'));
});
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

/** A long timeout, because npm may have to download packages. */
const longTimeout = { timeout: 600_000 };

test.concurrent.each([
  { method: 'npm install --global', args: ['install', '--global', '--prefix', '.', url], command: 'bin/paws-top' },
  { method: 'npm install', args: ['install', url], command: 'node_modules/.bin/paws-top' },
])(
  '$method from git installs a complete package that works from another directory',
  longTimeout,
  async ({ method, args, command }) => {
    const folder = join(scratch, method.replaceAll(' ', '-'));
    mkdirSync(folder);
    writeFileSync(join(folder, 'package.json'), '{}');
    await promisify(execFile)('npm', args, { cwd: folder, env });
    const run = (...cliArgs: string[]) => runCli(cliArgs, { command: join(folder, command), cwd: tmpdir() });
    const { code, stdout, stderr } = await run('replay', 'demo', '--json');
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(JSON.parse(stdout)).toMatchObject({ stack: 'paws', verdict: { level: 'ok' } });
    expect(await run('status', '--json', '--project', 'nonexistent')).toMatchObject({ code: 3, stderr: '' });
  },
);

test.concurrent('npx runs it from git', longTimeout, async () => {
  const args = ['--yes', url, 'replay', 'demo', '--json'];
  const { stdout } = await promisify(execFile)('npx', args, { cwd: tmpdir(), env });
  expect(JSON.parse(stdout)).toMatchObject({ stack: 'paws', verdict: { level: 'ok' } });
});
