import { expect, onTestFinished, test, vi } from 'vitest';
import { createSearchThread } from '../../../source/logs/finder/finder-thread.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';

const expression = { source: 'x', flags: '' };

test('a worker that runs out of memory is replaced without crashing the process', async () => {
  const thread = createSearchThread({ keepsAlive: true });
  try {
    const many = Array.from({ length: 60 }, (_, index) => `${index}${'a'.repeat(1_000_000)}`);
    const fresh: boolean[] = [];
    const runJob = (texts: readonly string[]) =>
      thread.run(expression, (isFresh) => {
        fresh.push(isFresh);
        return { kind: 'texts', texts };
      });
    expect(await runJob(['x'])).toEqual({ kind: 'verdicts', results: Uint8Array.of(2) });
    expect(await runJob(many)).toEqual({ kind: 'failed', failure: 'too-complex' });
    expect(await runJob(['a'])).toEqual({ kind: 'verdicts', results: Uint8Array.of(1) });
    expect(fresh).toEqual([true, false, true]);
  } finally {
    thread.close();
  }
});

test('a superseded job returns before it tests the next line', async () => {
  const thread = createSearchThread({ keepsAlive: true });
  try {
    const slow = `${'a'.repeat(18)}b`; // takes a few ms per line
    const texts = Array<string>(100_000).fill(slow);
    await thread.run(expression, () => ({ kind: 'texts', texts: ['x'] }));
    const used = process.cpuUsage();
    const pendingResult = thread.run({ source: '(a+)+$', flags: '' }, () => ({ kind: 'texts', texts }));
    while (process.cpuUsage(used).user < 200_000) await new Promise((resolve) => setTimeout(resolve, 5));
    thread.supersede();
    const begun = performance.now();
    expect(await pendingResult).toMatchObject({ kind: 'verdicts' });
    checkSpeedGoal('cancelling a search', performance.now() - begun, 250);
  } finally {
    thread.close();
  }
});

test('a hung line times out sooner once its job is superseded', async () => {
  const threads = [createSearchThread({ keepsAlive: true }), createSearchThread({ keepsAlive: true })] as const;
  try {
    await Promise.all(threads.map((each) => each.run(expression, () => ({ kind: 'texts', texts: ['x'] }))));
    const hangs = () => ({ kind: 'texts' as const, texts: [`${'a'.repeat(40)}b`] });
    const used = process.cpuUsage();
    const answers = threads.map((each) => each.run({ source: '(a+)+$', flags: '' }, hangs));
    while (process.cpuUsage(used).user < 50_000) await new Promise((resolve) => setTimeout(resolve, 5));
    threads[1].supersede();
    expect(await Promise.race(answers)).toEqual({ kind: 'failed', failure: 'superseded' });
  } finally {
    for (const each of threads) each.close();
  }
});

test('time in which the process gets no CPU does not count towards the limit for a line', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  let cpuMs = 0;
  const thread = createSearchThread({ keepsAlive: true, readCpuMs: () => cpuMs });
  onTestFinished(thread.close);
  const results: unknown[] = [];
  const hangs = () => ({ kind: 'texts' as const, texts: [`${'a'.repeat(40)}b`] });
  void thread.run({ source: '(a+)+$', flags: '' }, hangs).then((result) => results.push(result));

  await vi.advanceTimersByTimeAsync(20_000);
  expect(results).toEqual([]);

  // The worker may reach its line between two checks, which starts the count again.
  for (let check = 0; check < 3; check += 1) {
    cpuMs += 10_000;
    await vi.advanceTimersByTimeAsync(50);
  }
  expect(results).toEqual([{ kind: 'failed', failure: 'slow' }]);
});
