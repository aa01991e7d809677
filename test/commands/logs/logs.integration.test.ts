import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { runCli } from '../../helpers/cli.ts';
import { cli, plainEnvironment } from '../../helpers/pty.ts';
import { eventually } from '../../helpers/stack.ts';
import { expectWithinMs } from '../../helpers/time-limits.ts';
import { project, startScriptContainer } from '../../logs/follow-containers.ts';

const bash = (script: string) =>
  runCli(['-c', `set -o pipefail; paws() { "$NODE" "$CLI" logs "$@"; }; ${script}`], {
    command: 'bash',
    env: { NODE: process.execPath, CLI: cli },
    timeoutMs: 20_000,
  });

/** A Python script that prints `perSecond` numbered lines per second, forever. */
const counting = (perSecond: number) => `
import time
began, number = time.time(), 0
while True:
  while number < (time.time() - began) * ${perSecond}:
    print('%06d %s' % (number, 'x' * (number % 60)))
    number += 1
  time.sleep(0.005)
`;

const numbersOf = (text: string) =>
  text
    .split('\n')
    .filter((line) => / \| \d{6} /.test(line))
    .map((line) => Number(line.split(' | ')[1]?.split(' ')[0]));
const consecutive = (count: number) => Array.from({ length: count }, (_, index) => index);

test('a pipe that closes after the first match ends the command promptly and silently with exit 0', async () => {
  const { code, stdout, stderr, ms } = await bash(`paws --project paws --no-follow --grep . patroni1 redis1 | head -1`);
  expect({ code, stderr, lines: stdout.split('\n').length }).toEqual({ code: 0, stderr: '', lines: 2 });
  expectWithinMs(ms, 5_000);
});

test('--json --since 1m prints the last minute of the running stack’s logs, sorted by time', async () => {
  const began = Date.now();
  const { code, stdout, stderr } = await runCli([
    'logs',
    '--project',
    'paws',
    '--since',
    '1m',
    '--no-follow',
    '--json',
    'patroni1',
    'patroni2',
    'redis1',
  ]);
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  const lines = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { at: string; service: string; level: string });
  expect(lines.length).toBeGreaterThan(10); // Patroni logs a line every 2 s
  // A STATEMENT line stays with its ERROR line, so it can come just before an older line of another service.
  const times = lines.map(({ at }) => Date.parse(at));
  expect(times.filter((time, index) => time < (times[index - 1] ?? 0) - 100)).toEqual([]);
  expect(Date.parse(lines[0]?.at ?? '')).toBeGreaterThan(began - 65_000);
  expect(new Set(lines.map(({ service }) => service))).toContain('patroni1');
});

test('past and live lines form one gapless log, and Ctrl+C ends the command within a second', async () => {
  await startScriptContainer('headless', counting(2_000));
  const child = spawn(process.execPath, [cli, 'logs', '--project', project, 'headless'], { env: plainEnvironment() });
  let text = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
  });
  await eventually(() => expect(text.split('\n').length).toBeGreaterThan(8_000), 30_000);
  const interruptedAt = performance.now();
  child.kill('SIGINT');
  expect(await once(child, 'close')).toEqual([130, null]);
  expectWithinMs(performance.now() - interruptedAt, 1_000);
  const numbers = numbersOf(text);
  expect(numbers).toEqual(consecutive(numbers.length));
});

test('a killed archiver loses no lines once it is restarted', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'paws-top-archive-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const container = await startScriptContainer('archived', counting(1_000));
  const args = [cli, 'logs', '--project', project, '--archive', dir, 'archived'];
  const archived = async () => {
    const { stdout } = await runCli(['logs', '--from', dir]);
    return numbersOf(stdout);
  };
  const first = spawn(process.execPath, args, { env: plainEnvironment() });
  await eventually(async () => expect((await archived()).length).toBeGreaterThan(1_000), 30_000);
  first.kill('SIGKILL');
  await once(first, 'exit');
  const kept = await archived();
  expect(kept).toEqual(consecutive(kept.length));

  const second = spawn(process.execPath, args, { env: plainEnvironment() });
  await eventually(async () => expect((await archived()).length).toBeGreaterThan(kept.length + 1_000), 30_000);
  await container.kill();
  second.kill('SIGINT');
  expect(await once(second, 'exit')).toEqual([130, null]);
  const all = await archived();
  expect(all).toEqual(consecutive(all.length));
});
