import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../source/model/report.ts';
import { runCli } from '../helpers/cli.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { ensureStack, eventually, project, projectArgs } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

beforeAll(ensureStack);

test('record exits within a second of Ctrl+C and reports what it wrote, even with --read-only', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-record-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'recording');
  const args = ['record', file, '--read-only', ...projectArgs];
  const child = spawn(process.execPath, [cli, ...args], {
    env: plainEnvironment(),
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const ended = once(child, 'close');
  let stderrText = '';
  child.stderr.on('data', (chunk: Buffer) => {
    stderrText += chunk.toString();
  });
  await eventually(() => / ok\n/.test(stderrText) || null, 30_000);
  const begun = performance.now();
  child.kill('SIGINT');
  expect(await ended).toEqual([0, null]);
  expectWithinMs(performance.now() - begun, 1_000);
  expect(stderrText).toMatch(/^recording .*Ctrl\+C.*\n/);
  expect(stderrText).toMatch(/\nrecorded \d+\.\d s .*\([\d.]+k?B?\)\n$/);
  const { code, stdout, stderr } = await runCli(['status', '--from', file, '--json']);
  expect([code, stderr, (JSON.parse(stdout) as Report).stack]).toEqual([0, '', project]);
  expect((await runCli(['record', file, ...projectArgs])).code).toBe(64);
});
