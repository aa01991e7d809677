import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createTestFolder } from '../helpers/temporary-folder.ts';

const { formatLauncher } = await import(join(import.meta.dirname, '../../source/build/launcher.mjs'));

test("npm's shims for Windows start Node.js, and keep it from reading --env-file", async () => {
  const folder = createTestFolder();
  writeFileSync(join(folder, 'cli.js'), formatLauncher('win32'));

  const npmFolder = execFileSync('npm', ['exec', '--call', 'printenv npm_execpath'], { cwd: folder }).toString().trim();
  await createRequire(npmFolder)('cmd-shim')(join(folder, 'cli.js'), join(folder, 'paws-top'));
  expect(readFileSync(join(folder, 'paws-top.cmd'), 'utf8')).toMatch(/_prog=node".*"%_prog%" -- /s);
  expect(readFileSync(join(folder, 'paws-top.ps1'), 'utf8')).toContain('"node$exe" -- ');
});
