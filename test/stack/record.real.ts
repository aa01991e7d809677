import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Report } from '../../source/stack/report.ts';
import { runCli } from '../helpers/cli.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { ensureStack, eventually, ours, project } from '../helpers/stack.ts';
import { within } from '../helpers/within.ts';

beforeAll(ensureStack);

test('record exits within a second of Ctrl+C and reports what it wrote, even with --read-only', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-record-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'recording');
  const words = ['record', file, '--read-only', ...ours];
  const child = spawn(process.execPath, [cli, ...words], {
    env: plainEnvironment(),
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const ended = once(child, 'exit');
  let said = '';
  child.stderr.on('data', (chunk: Buffer) => {
    said += chunk.toString();
  });
  await eventually(() => /: ok\n/.test(said) || null, 10_000);
  const begun = performance.now();
  child.kill('SIGINT');
  expect(await ended).toEqual([0, null]);
  within(performance.now() - begun, 1_000);
  expect(said).toMatch(/^recording into .*; Ctrl\+C ends it\n/);
  expect(said).toMatch(/\nrecorded \d+\.\d s into .*: [\d.]+k?B?\n$/);
  const { code, stdout, stderr } = await runCli(['status', '--from', file, '--json']);
  expect([code, stderr, (JSON.parse(stdout) as Report).stack]).toEqual([0, '', project]);
  expect((await runCli(['record', file, ...ours])).code).toBe(64);
});
