import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { listLogArchive, readArchivedLines } from '../../../source/logs/archive/archive-read.ts';
import type { JsonLogLine } from '../../../source/logs/json-line.ts';
import { runCli } from '../../helpers/cli.ts';
import { cli, plainEnvironment } from '../../helpers/pty.ts';
import { eventually } from '../../helpers/stack.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { checkSpeedGoal, expectWithinMs } from '../../helpers/time-limits.ts';
import { project, removeScriptContainers, startScriptContainer } from '../../logs/follow-containers.ts';

beforeAll(removeScriptContainers);

const bash = (script: string) =>
  runCli(['-c', `set -o pipefail; paws() { "$NODE" "$CLI" logs "$@"; }; ${script}`], {
    command: 'bash',
    env: { NODE: process.execPath, CLI: cli },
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

test('a pipe that closes after the first match ends the command silently with exit 0, even while following', async () => {
  await startScriptContainer('piped', counting(200));
  const { code, stdout, stderr, ms } = await bash(`paws --project ${project} --grep . piped | head -1`);
  expect({ code, stderr, lines: stdout.split('\n').length }).toEqual({ code: 0, stderr: '', lines: 2 });
  checkSpeedGoal('logs into a closed pipe', ms, 5_000);
});

/** Prints errors as PostgreSQL does, but slowly, so that other services log between an ERROR and its STATEMENT. */
const failingStatements = `
import time
for number in range(8):
  print('2026-01-01 00:00:00.000 UTC [7] ERROR:  division by zero')
  time.sleep(0.1)
  print('2026-01-01 00:00:00.000 UTC [7] STATEMENT:  select %d / 0' % number)
`;

test('--json merges services by the time of each entry’s first line, and --since excludes earlier lines', async () => {
  const steady = await startScriptContainer('steady', counting(200));
  await (await startScriptContainer('failing', failingStatements)).wait();
  await steady.kill();
  const readSince = async (since: string) => {
    const { code, stdout, stderr } = await runCli([
      'logs',
      '--project',
      project,
      '--since',
      since,
      '--no-follow',
      '--json',
    ]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    const lines = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as JsonLogLine);
    return lines.filter(({ stream }) => stream !== 'note');
  };
  const lines = await readSince('1m');
  const failing = lines.filter(({ service }) => service === 'failing');
  expect(failing).toHaveLength(16);

  // A STATEMENT line continues the entry of the ERROR line that precedes it by at most a second (logs/entry/grouping.ts).
  const entryTimeOf = (line: JsonLogLine): string => {
    const error = line.text.includes('STATEMENT:') ? failing[failing.indexOf(line) - 1] : undefined;
    return error !== undefined && Date.parse(line.at) - Date.parse(error.at) <= 1_000 ? error.at : line.at;
  };
  const entryTimes = lines.map(entryTimeOf);
  expect(entryTimes).toEqual(entryTimes.toSorted());
  const times = lines.map(({ at }) => at);
  expect(times).not.toEqual(times.toSorted());

  const since = failing[8]?.at ?? '';
  expect(await readSince(since)).toEqual(lines.filter(({ at }) => at >= since));
});

test('past and live lines form one gapless log, and Ctrl+C ends the command promptly', async () => {
  await startScriptContainer('headless', counting(2_000));
  const child = spawn(process.execPath, [cli, 'logs', '--project', project, 'headless'], { env: plainEnvironment() });
  onTestFinished(() => void child.kill('SIGKILL'));
  let text = '';
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk;
  });
  await eventually(() => expect(text.split('\n').length).toBeGreaterThan(8_000), 30_000);
  const interruptedAt = performance.now();
  child.kill('SIGINT');
  expect(await once(child, 'close')).toEqual([130, null]);
  const tookMs = performance.now() - interruptedAt;
  expectWithinMs(tookMs, 4_000);
  checkSpeedGoal('Ctrl+C in logs', tookMs, 1_000);
  const numbers = numbersOf(text);
  expect(numbers).toEqual(consecutive(numbers.length));
});

async function countArchivedLines(dir: string): Promise<number> {
  const range = { dir, since: null, tail: null, signal: new AbortController().signal };
  let count = 0;
  for (const { files } of (await listLogArchive(dir)).sources) {
    await readArchivedLines({ ...range, files, ready: async () => {}, print: () => {}, line: () => void count++ });
  }
  return count;
}

test('a killed archiver loses no lines once it is restarted', async () => {
  const dir = createTestFolder();
  const container = await startScriptContainer('archived', counting(1_000));
  const args = [cli, 'logs', '--project', project, '--archive', dir, 'archived'];
  const archived = async () => {
    const { stdout } = await runCli(['logs', '--from', dir]);
    return numbersOf(stdout);
  };
  /** Starts an archiver and waits until the archive has more than `count` lines. */
  const archiveBeyond = async (count: number) => {
    const child = spawn(process.execPath, args, { env: plainEnvironment() });
    onTestFinished(() => void child.kill('SIGKILL'));
    await eventually(async () => expect(await countArchivedLines(dir)).toBeGreaterThan(count), 45_000);
    return child;
  };
  const first = await archiveBeyond(1_000);
  first.kill('SIGKILL');
  await once(first, 'exit');
  const kept = await archived();
  expect(kept).toEqual(consecutive(kept.length));

  const second = await archiveBeyond(kept.length + 1_000);
  await container.kill();
  second.kill('SIGINT');
  expect(await once(second, 'exit')).toEqual([130, null]);
  const all = await archived();
  expect(all.length).toBeGreaterThan(kept.length);
  expect(all).toEqual(consecutive(all.length));
});
