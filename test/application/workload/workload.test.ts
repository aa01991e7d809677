import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createOutputTail } from '../../../source/application/workload/output.ts';
import { startWorkload } from '../../../source/application/workload/workload.ts';
import { parseWorkloadFlags } from '../../../source/commands/drill/app-flags.ts';
import { judgeWorkload } from '../../../source/drills/judge/workload.ts';
import type { DrillRecorder } from '../../../source/drills/observe/recorder.ts';
import type { SafetyNetContext } from '../../../source/drills/run/safety-net.ts';
import type { WorkloadResult } from '../../../source/model/drills/app.ts';
import { defaultFlagsOf } from '../../helpers/flags.ts';
import { listenForTest } from '../../helpers/listen.ts';

test.each([
  [{ workload: ' ' }, 'usage.invalid-value'],
  [{ workload: 'pytest', stopWorkload: '5' }, 'usage.invalid-value'],
  [{ stopWorkload: '5s' }, 'usage.conflicting-flags'],
])('the flags %j are refused', (flags, code) => {
  expect(() => parseWorkloadFlags({ ...defaultFlagsOf('drill'), ...flags }, {})).toThrow(
    expect.objectContaining({ code }),
  );
});

test.each<readonly [Partial<WorkloadResult>, string | undefined]>([
  [{}, undefined],
  [{ exitCode: 1 }, 'drill.workload-failed'],
  [{ exitCode: null, signal: 'SIGSEGV' }, 'drill.workload-failed'],
  [{ ending: 'before-fault' }, 'drill.workload-ended-early'],
  [{ ending: 'unfinished' }, 'drill.workload-unfinished'],
  [{ ending: 'stopped', exitCode: null, signal: 'SIGINT' }, undefined],
  [{ ending: 'stopped', exitCode: 130 }, undefined],
  [{ ending: 'stopped', exitCode: 1 }, 'drill.workload-failed'],
])('a workload with %j gets the code %s', (changes, code) => {
  const passed = {
    command: 'pytest',
    connected: true,
    ending: 'after-fault',
    exitCode: 0,
    signal: null,
    output: [],
  } as const;
  expect(judgeWorkload({ ...passed, ...changes }).result?.code).toBe(code);
});

test('a workload that connects only to something else is given up and stopped', async () => {
  const other = createServer((socket) => socket.on('error', () => {}).resume());
  const port = await listenForTest(other);
  const script = `require('net').connect(${port}, '127.0.0.1')`;
  const settings = { command: `${process.execPath} -e "${script}"`, env: {}, stopAfterMs: 0, secrets: [] };
  const options = {
    context: { platform: { list: async () => [] } } as unknown as SafetyNetContext,
    recorder: { enter() {}, note() {} } as unknown as DrillRecorder,
    access: [],
    apps: [],
    signal: new AbortController().signal,
    onClose: (close: () => unknown) => onTestFinished(async () => void (await close())),
  };

  const workload = await startWorkload({ ...settings, connectTimeoutMs: 1_000 }, options);
  expect(workload.expectFault()).toBe(false);
  await workload.finish();
  expect(judgeWorkload(workload.result(null)).result).toMatchObject({
    exitCode: 130,
    code: 'drill.workload-not-connected',
  });
});

function tailOf(...chunks: readonly string[]): readonly string[] {
  const tail = createOutputTail();
  for (const chunk of chunks) tail.add(chunk);
  return tail.read({ PWD: '/home/shop', API_TOKEN: 'hush-token', DATABASE_URL: 'postgres://app:hush-url@db' }, [
    'hush-login',
  ]);
}

test.each([
  [['got hush-', 'token']],
  [['got hush-\u001b[1mlogin']],
  [['login with hush-url failed']],
  [['redis://:hush@cache']],
  [['Authorization: Bearer hush']],
  [['{"apiKey": "hush"}']],
  [['host=db password=hush']],
  [[`${'x'.repeat(294)}hush-token`]],
  [[`hush-token${'x'.repeat(65_530)}`.repeat(3)]],
])('the output hides a secret (%#)', (chunks) => {
  expect(tailOf(...chunks).join()).not.toMatch(/hush|sh-token/);
});

test('the output is bounded plain text, and keeps what test runners print', () => {
  const lines = ['FAILED /home/shop/test_auth.py::test_token - assert 1 == 2', 'PASS: orders', '3 passed: 12 s'];
  expect(tailOf(`\u001b[31m${lines.join('\r\n')}\u001b[0m\u0000\n`)).toEqual(lines);
  expect(tailOf()).toEqual([]);
  expect(tailOf('x'.repeat(1e6), `\n${'y'.repeat(1_000)}`).map(({ length }) => length)).toEqual([1, 300]);
});

test('the output keeps an error that a long stack trace follows', () => {
  const tail = createOutputTail();
  tail.add(`started\nError: Connection terminated unexpectedly\n${'    at frame (pool.js:1:1)\n'.repeat(200)}ended\n`);
  const lines = tail.read({}, [], 20);
  expect(lines).toHaveLength(20);
  expect([lines[0], lines.at(-1)]).toEqual(['Error: Connection terminated unexpectedly', 'ended']);
});
