import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import { runCli, startCli } from '../helpers/cli.ts';
import { ensureStack, eventually, project, projectArgs } from '../helpers/stack.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

test('record exits within a second of Ctrl+C and reports what it wrote, even with --read-only', async () => {
  const folder = createTestFolder();
  const file = join(folder, 'recording');
  const { child, output, closed } = startCli(['record', file, '--read-only', ...projectArgs]);
  onTestFinished(() => void child.kill('SIGKILL'));
  await eventually(() => / ok\n/.test(output.stderr) || null, 30_000);
  const begun = performance.now();
  child.kill('SIGINT');
  expect(await closed).toEqual([0, null]);
  expectWithinMs(performance.now() - begun, 1_000);
  expect(output.stderr).toMatch(/^recording .*Ctrl\+C.*\n/);
  expect(output.stderr).toMatch(/\nrecorded \d+\.\d s .*\([\d.]+k?B?\)\n$/);
  const { code, stdout, stderr } = await runCli(['status', '--from', file, '--json']);
  expect([code, stderr, (JSON.parse(stdout) as Report).stack]).toEqual([0, '', project]);
  expect((await runCli(['record', file, ...projectArgs])).code).toBe(64);
});
