import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runCli } from '../helpers/cli.ts';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';
import { createSuiteFolder } from '../helpers/temporary-folder.ts';

const project = 'invalid-project-file';
const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:
  cache:
    image: paws-top/redis:latest
    network_mode: none
    stop_signal: SIGKILL
    entrypoint: [redis-server, --save, ""]
    healthcheck: { disable: true }
`,
});
const state = createSuiteFolder();
const run = (...args: readonly string[]) => runCli([...args, '--project', project], { env: { XDG_STATE_HOME: state } });

test('commands report an invalid project file rather than a missing stack, and down still works', async () => {
  const folder = await stack.folder();
  writeFileSync(join(folder, '.paws-top.yaml'), 'services:\n  cache: { pasword: x }\n');
  for (const args of [['events'], ['events', '--follow'], ['backup', join(state, 'backup.sql')]]) {
    const { code, stderr } = await run(...args);
    expect([args, code, stderr]).toEqual([args, 64, expect.stringMatching(/line 2: .*"pasword"/)]);
  }
  expect((await run('down', '--yes')).code).toBe(0);
});
