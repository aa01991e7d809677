import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { LogTail } from '../../../source/evidence/observe/log-tail.ts';
import { maxLogLineBytes } from '../../../source/logs/assemble.ts';
import { connectEngines } from '../../../source/platform/docker/connect.ts';
import { eventually } from '../../helpers/stack.ts';
import {
  countingScript,
  countLoggedLines,
  findSequenceGaps,
  followService,
  project,
  removeScriptContainers,
  startBreakableEngineProxy,
  startScriptContainer,
} from '../follow-containers.ts';

const timeoutMs = 30_000;
const restarts = 4;

beforeAll(removeScriptContainers);

test('a container killed and restarted repeatedly yields one continuous log with correctly placed notes', async () => {
  const container = await startScriptContainer('killed', countingScript(2_000, 600));
  const { received, texts, notes } = followService('killed');
  const ran = (run: number) => texts().filter((text) => text.startsWith(`${run} `)).length;
  for (let run = 0; run < restarts; run++) {
    await eventually(() => expect(ran(run)).toBeGreaterThan(100), timeoutMs);
    await container.kill();
    await container.wait();
    await container.start();
  }
  await eventually(() => expect(ran(restarts)).toBeGreaterThan(100), timeoutMs);
  await container.kill();
  await eventually(() => expect(notes()).toHaveLength(2 * restarts + 1), timeoutMs);
  const all = await countLoggedLines(container);
  await eventually(() => expect(texts()).toHaveLength(all), timeoutMs);
  expect(findSequenceGaps(texts())).toEqual([]);
  // Sorted by timestamp, as in a buffer, each run lies between its start note and its exit note.
  const shown = received
    .toSorted((a, b) => a.at - b.at)
    .map(({ kind, text }) => (kind === 'note' ? text : text.split(' ')[0]));
  const changes = shown.filter((text, at) => text !== shown[at - 1]);
  const expected = Array.from({ length: restarts + 1 }, (_, run) => [
    ...(run > 0 ? ['restarted'] : []),
    String(run),
    'killed',
  ]);
  expect(changes).toEqual(expected.flat());
});

test('a container recreated under the same name remains the same source, with a note in between', async () => {
  const printScript = (text: string) => `import time; print('${text}'); time.sleep(600)`;
  const old = await startScriptContainer('again', printScript('old'));
  const { following, received, texts, state } = followService('again');
  await eventually(() => expect(texts()).toEqual(['old']), timeoutMs);
  const sources = () => following.sources.map(({ source }) => source).filter(({ service }) => service === 'again');
  const before = sources();
  await old.remove({ force: true, v: true });
  await startScriptContainer('again', printScript('new'));
  await eventually(() => expect(texts()).toEqual(['old', 'new']), timeoutMs);
  expect(received.map(({ text }) => text)).toEqual(['old', 'killed', 'recreated', 'new']);
  expect(before).toMatchObject([{ container: `${project}-again-1` }]);
  expect(sources()).toEqual(before);
  await eventually(() => expect(state()).toBe('following'), timeoutMs);
});

const long = `
import sys
sizes = [0, 1, 16383, 16384, 16385, 32768, 65536, 100000, 1048576]
for size in sizes: sys.stdout.write('ab' * (size // 2) + 'c' * (size % 2) + '\\n')
sys.stdout.write('no end')
`;
const sizes = [0, 1, 16_383, 16_384, 16_385, 32_768, 65_536, 100_000, 1_048_576];
const kept = sizes.map((size) =>
  `${'ab'.repeat(Math.floor(size / 2))}${'c'.repeat(size % 2)}`.slice(0, maxLogLineBytes),
);

test.each([
  { tty: false, name: 'long' },
  { tty: true, name: 'long-tty' },
])(
  'lines of up to 1 MB are intact up to the limit, and an unterminated line is delivered: %o',
  async ({ tty, name }) => {
    const container = await startScriptContainer(name, long, { tty });
    const { received, texts, state } = followService(name);
    // A source is also `waiting` before its first read.
    await eventually(() => expect([state(), texts().length]).toEqual(['waiting', sizes.length + 1]), timeoutMs);
    expect(texts().map((text) => text.length)).toEqual([...kept.map((text) => text.length), 6]);
    expect(texts()).toEqual([...kept, 'no end']);
    const cuts = received.filter(({ kind }) => kind === 'out').map(({ cut }) => cut);
    expect(cuts).toEqual([...sizes.map((size) => Math.max(0, size - maxLogLineBytes)), 0]);
    // First resume after the unterminated line, then read again from the beginning.
    await container.start();
    const lengths = [...kept, 'no end', ...kept, 'no end'].map(({ length }) => length).join();
    await eventually(
      () =>
        expect(
          texts()
            .map(({ length }) => length)
            .join(),
        ).toBe(lengths),
      timeoutMs,
    );
    expect(texts()).toEqual([...kept, 'no end', ...kept, 'no end']);
    const secondFollower = followService(name);
    await eventually(() => expect(secondFollower.texts()).toHaveLength(2 * (sizes.length + 1)), timeoutMs);
    expect(secondFollower.texts()).toEqual(texts());
  },
);

test('no line is lost or duplicated between history and live output at 5 000 lines/s', async () => {
  await startScriptContainer('handover', countingScript(5_000, 2));
  const followers = [];
  for (let count = 0; count < 4; count++) {
    const follower = followService('handover');
    followers.push(follower);
    await eventually(() => expect(follower.texts().length).toBeGreaterThan(0), timeoutMs);
  }
  for (const { texts } of followers) {
    await eventually(() => expect(texts()).toHaveLength(10_000), timeoutMs);
    expect(findSequenceGaps(texts())).toEqual([]);
  }
});

test("no line is lost while the overview's reader holds a log between its batches", async () => {
  const { id } = await startScriptContainer('held', countingScript(20, 4));
  const engine = await connectEngines({ host: null, env: process.env });
  const stopping = new AbortController();
  onTestFinished(() => {
    stopping.abort();
    engine.close();
  });
  const texts: string[] = [];
  const tail = new LogTail(engine, id, 0, (lines) => texts.push(...lines.map(({ text }) => text)));
  tail.follow(stopping.signal).catch(() => {}); // the abort ends its stream
  await eventually(() => expect(texts).toHaveLength(80), timeoutMs);
  expect(findSequenceGaps(texts)).toEqual([]);
});

test('no line is lost when the engine connection drops or the service is temporarily deselected', async () => {
  const proxy = await startBreakableEngineProxy();
  await startScriptContainer('lost', countingScript(5_000, 3));
  const { following, texts, state } = followService('lost', { host: proxy.host });
  await eventually(() => expect(state()).toBe('following'), timeoutMs);
  await proxy.cut();
  await eventually(() => expect(following.error).toBeTypeOf('string'), timeoutMs);
  expect(state()).toBe('lost');
  await proxy.restore();
  await eventually(() => expect(state()).toBe('following'), timeoutMs);
  expect(following.error).toBe(null);
  for (const services of [[], ['lost'], [], null] as const) {
    const before = texts().length;
    following.select(services);
    if (services?.length !== 0)
      await eventually(() => expect(texts().length).toBeGreaterThan(Math.min(before, 14_999)), timeoutMs);
  }
  await eventually(() => expect(texts()).toHaveLength(15_000), timeoutMs);
  expect(findSequenceGaps(texts())).toEqual([]);
});

/** A script that prints numbered lines in batches, one per SIGUSR1. Docker's follower skips a file if it falls two behind. */
const batchedScript = (lines: number) => `
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
number = 0
while True:
  for _ in range(${lines}):
    print('0 %d %s' % (number, 'x' * (number % 80)))
    number += 1
  signal.sigwait({signal.SIGUSR1})
`;

test('each line of a constantly rotated log is delivered once, although the engine repeats some', async () => {
  const container = await startScriptContainer('rotated', batchedScript(4_000), {
    log: { 'max-size': '500k', 'max-file': '3' },
  });
  const { texts } = followService('rotated');
  for (let lines = 4_000; lines <= 32_000; lines += 4_000) {
    await eventually(() => expect(new Set(texts()).size).toBe(lines), timeoutMs);
    if (lines < 32_000) await container.kill({ signal: 'SIGUSR1' });
  }
  expect(texts()).toHaveLength(32_000);
  expect(findSequenceGaps(texts())).toEqual([]);
});
