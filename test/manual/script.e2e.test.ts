import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { cli } from '../helpers/pty.ts';
import { docker, project, stackLabels } from '../helpers/stack.ts';

const root = join(import.meta.dirname, '..', '..');

/** Creates a folder with the tutorial's corrected application, and with `paws-top` in `bin/`. */
function createApplication(): string {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-script-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const tutorial = join(root, 'compose', 'tutorial');
  for (const name of ['package.json', 'server.js']) cpSync(join(tutorial, name), join(folder, name));
  cpSync(join(tutorial, 'orders.fixed.js'), join(folder, 'orders.js'));
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  mkdirSync(join(folder, 'bin'));
  symlinkSync(cli, join(folder, 'bin', 'paws-top'));
  return folder;
}

test("the manual's script for CI drills an application on the included stack, and stops both", async () => {
  const page = readFileSync(join(root, 'source', 'manual', 'ci.md'), 'utf8');
  const [, script = ''] = /^```bash\n(.*?)^```/ms.exec(page) ?? [];
  const folder = createApplication();

  // The developer's own included stack must stay as it is.
  const result = await execa('bash', ['-c', script.replaceAll('--project paws', `--project ${project}`)], {
    cwd: folder,
    env: { CI: 'true', PATH: `${join(folder, 'bin')}:${process.env.PATH}` },
    stdin: 'ignore',
    all: true,
    reject: false,
  });

  expect(result.exitCode, result.all).toBe(0);
  expect(result.stdout).toMatch(/^ +App .* 0 of [1-9]/m);
  expect(readFileSync(join(folder, 'drill.xml'), 'utf8')).toContain('patroni-leader-kill');
  expect(await docker.listContainers({ all: true, filters: { label: stackLabels } })).toEqual([]);
  await expect(fetch('http://127.0.0.1:3211/orders/0')).rejects.toThrow();
}, 600_000);
