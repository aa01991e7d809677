/** Runs the examples of the manual's page on testing as they are printed, in a project that has installed the package. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { ensureDebianPackages, ensureNode } from '../helpers/programs.ts';
import { singlePostgresForFile } from '../helpers/single-postgres.ts';

const root = join(import.meta.dirname, '..', '..');
const folder = mkdtempSync(join(tmpdir(), 'paws-top-examples-'));
const modules = join(folder, 'node_modules');
const env = {
  PATH: [join(modules, '.bin'), dirname(process.execPath), process.env.PATH].join(':'),
  XDG_STATE_HOME: join(folder, 'state'),
};
const { readState } = singlePostgresForFile('bookshop');

async function runOrFail(command: string, args: readonly string[], cwd = folder): Promise<string> {
  const { code, stdout, stderr } = await runCli(args, { command, cwd, env, timeoutMs: 170_000 });
  expect(code, `${stdout}${stderr}`).toBe(0);
  return stdout;
}

function writeExample(language: string, name: string): void {
  const page = readFileSync(join(modules, 'paws-top/source/manual/ci.md'), 'utf8');
  const [, code = ''] = new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'ms').exec(page) ?? [];
  writeFileSync(join(folder, name), code);
}

// Another file may hold the installer's lock for minutes.
let oldestNode = '';
beforeAll(async () => {
  await ensureDebianPackages('python3-pytest', 'python3-psycopg2');
  oldestNode = await ensureNode('26.0');
}, 900_000);

beforeAll(async () => {
  const packed = await runOrFail('npm', ['pack', '--json', '--ignore-scripts', '--pack-destination', folder], root);
  writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }');
  await runOrFail('npm', ['install', '--offline', '--no-audit', join(folder, JSON.parse(packed)[0].filename)]);
  mkdirSync(join(modules, '@types'));
  for (const name of ['vitest', 'pg', '@types/pg']) symlinkSync(join(root, 'node_modules', name), join(modules, name));
  writeExample('ts', 'outage.test.ts');
  writeExample('python', 'test_outage.py');
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('the Vitest example passes', async () => {
  const args = [join(modules, 'vitest/vitest.mjs'), 'run', '--reporter=json', '--outputFile=result.json'];
  await runOrFail(process.execPath, [...args, '--reporter=default']);
  expect(JSON.parse(readFileSync(join(folder, 'result.json'), 'utf8'))).toMatchObject({ numPassedTests: 1 });
});

test('the pytest example passes', async () => {
  expect(await runOrFail('/usr/bin/python3', ['-m', 'pytest', 'test_outage.py'])).toContain('1 passed');
});

test('the declarations type the example, and a CommonJS user', async () => {
  const source = `import { holdFault } from 'paws-top/test';
    // @ts-expect-error
    holdFault('pause', 'db', { projekt: 'bookshop' });`;
  writeFileSync(join(folder, 'user.cts'), source);
  const options = ['--noEmit', '--strict', '--skipLibCheck', '--module', 'nodenext', '--target', 'es2022'];
  expect(await runOrFail(join(root, 'node_modules/.bin/tsc'), [...options, 'outage.test.ts', 'user.cts'])).toBe('');
});

test('require loads one file, which holds faults, runs drills and reports errors', async () => {
  const script = `
    const { holdFault, runDrill, PawsTopError } = require('paws-top/test');
    const loaded = Object.keys(require.cache);
    const stack = { project: 'bookshop' };
    (async () => {
      const error = await holdFault('melt', 'db', stack).catch((error) => error instanceof PawsTopError && error.code);
      const fault = await holdFault('pause', 'db', stack);
      await fault[Symbol.asyncDispose]();
      await fault.release();
      const { verdict } = await runDrill('redis-master-kill', stack);
      const manifest = require.resolve('paws-top/package.json');
      console.log(JSON.stringify({ loaded, error, targets: fault.targets, verdict, manifest }));
    })();`;
  expect(JSON.parse(await runOrFail(oldestNode, ['--eval', script]))).toEqual({
    loaded: [join(modules, 'paws-top/dist/testing/index.cjs')],
    error: 'usage.invalid-value',
    targets: ['db'],
    verdict: 'not-run',
    manifest: join(modules, 'paws-top/package.json'),
  });
  expect(await readState()).toBe('running');
});

test('on Node.js 26.0, the installed package replays the demo', async () => {
  const report = await runOrFail(oldestNode, [join(modules, 'paws-top/dist/cli.js'), 'replay', 'demo', '--json']);
  expect(JSON.parse(report)).toMatchObject({ stack: 'paws', verdict: { level: 'ok' } });
});

test.each(['index.mjs', 'index.cjs'])("%s has no library in it, and imports only Node's modules", (name) => {
  const code = readFileSync(join(modules, 'paws-top/dist/testing', name), 'utf8');
  const specifiers = [...code.matchAll(/(?:from |require\(|import\()"([^"]+)"/g)].map(([, specifier]) => specifier);
  expect(specifiers).toEqual(['node:child_process', 'node:path', 'node:readline']);
  expect(code).not.toContain('node_modules');
});
