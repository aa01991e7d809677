import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { createSuiteFolder } from '../helpers/temporary-folder.ts';

const folder = createSuiteFolder();
const cache = join(folder, 'paws-top/status.code');

async function run(args: string, home = folder) {
  const { code, stdout, stderr } = await runCli(args.split(' '), { env: { XDG_CACHE_HOME: home } });
  return { code, stdout, stderr };
}

test('the script prints what the modules do, with a new, a saved, an outdated and an unwritable cache', async () => {
  // Only a command line that begins with `status` runs the script.
  const expected = await run('--json status --from demo');
  const args = 'status --json --from demo';
  expect(expected.code).toBe(0);
  expect(await run(args)).toEqual(expected);

  // Code that V8 rejects would be saved again.
  const { mtimeMs } = statSync(cache);
  expect(await run(args)).toEqual(expected);
  expect(statSync(cache).mtimeMs).toBe(mtimeMs);

  writeFileSync(cache, readFileSync(cache).fill('x', 0, 8));
  expect(await run(args)).toEqual(expected);
  expect(readFileSync(cache).toString('latin1', 0, 8)).toMatch(/^[\da-f]+$/);
  expect(await run(args, cache)).toEqual(expected);
});

test.each<[string, (bytes: Buffer) => Buffer]>([
  ['a block of zeros', (bytes) => bytes.fill(0, 4_096, 8_192)],
  ['a damaged end', (bytes) => bytes.fill(255, bytes.length - 64)],
  ['only its first half', (bytes) => bytes.subarray(0, bytes.length / 2)],
])('a cache with %s is ignored and replaced', async (_name, damage) => {
  const args = 'status --json --from demo';
  const expected = await run(args);
  const damaged = damage(readFileSync(cache));
  writeFileSync(cache, damaged);
  expect(await run(args)).toEqual({ ...expected, code: 0 });
  expect(readFileSync(cache).equals(damaged)).toBe(false);
});

test('--line prints one line, and rejects another format', async () => {
  expect(await run('status --line --from demo')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^OK \S+\n$/),
  });
  expect((await run('status --line --json')).code).toBe(64);
});
