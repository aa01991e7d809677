import { join } from 'node:path';
import { execa } from 'execa';
import { expect, test } from 'vitest';

test('the unit tier passes with the temporary folder and the openssl of a Mac', { timeout: 1_800_000 }, async () => {
  const { exitCode, all } = await execa(join(import.meta.dirname, 'imitate-mac'), ['npm', 'run', 'test:unit'], {
    cwd: join(import.meta.dirname, '../../..'),
    // This worker's variables name its own stack.
    extendEnv: false,
    env: { PATH: process.env.PATH, HOME: process.env.HOME },
    all: true,
    reject: false,
  });
  expect(exitCode, all.slice(-20_000)).toBe(0);
});
