import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { retryOnce } from '../../../source/base/wait.ts';
import { injectFaults } from '../../../source/drills/inject/inject-faults.ts';
import { createDrillRecorder } from '../../../source/drills/observe/recorder.ts';
import { buildAbortedReport } from '../../../source/drills/observe/results.ts';
import { startSafetyNet } from '../../../source/drills/run/safety-net.ts';
import { openJournal } from '../../../source/journal/journal.ts';
import type { MemberAccess } from '../../../source/model/access.ts';
import type { StackState } from '../../../source/model/view.ts';
import type { ContainerEventType } from '../../../source/platform/container.ts';
import { withEngineFaults } from '../../../source/platform/docker/connect.ts';
import { type ContainerControl, throwAsNotStarted } from '../../../source/platform/platform.ts';
import type { DrillPlan, Fault } from '../../../source/systems/contract/drills/types.ts';
import { fakeControl } from '../../helpers/fake-control.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import { tempStateEnv } from '../../journal/journal-entries.ts';
import { startRedis } from '../../systems/fake-redis.ts';
import { accessTo } from '../../systems/fake-server.ts';

/** A stand-in watchdog that prints "ready" and then idles. */
const fakeWatchdogArgv = [process.execPath, '-e', 'console.log("ready"); setTimeout(() => {}, 20000)', '--'];
const stackState = { report: { patroni: null, redis: null, etcd: null }, snapshot: {} } as unknown as StackState;

/** Sets up a drill that injects these faults into redis1 and redis2, on a fake engine with `parts` as overrides. */
async function drillWith(kinds: readonly Fault['kind'][], parts: Partial<ContainerControl> = {}, afterMs = 0) {
  const env = tempStateEnv();
  const fake = fakeControl(parts);
  const engines = fakeEngine([details('redis1'), details('redis2')], fake.control);
  const emit = (containerId: string, type: ContainerEventType) => engines.emit({ containerId, type, at: Date.now() });
  const control: ContainerControl = {
    ...fake.control,
    kill: async (id, signal) => {
      await fake.control.kill(id, signal);
      engines.put(details(id, 'exited'));
      emit(id, 'signalled');
    },
    start: async (id) => {
      await fake.control.start(id);
      engines.put(details(id));
    },
    pause: async (id) => {
      await fake.control.pause(id);
      engines.put(details(id, 'paused'));
      emit(id, 'paused');
    },
    unpause: async (id) => {
      await fake.control.unpause(id);
      engines.put(details(id));
    },
  };
  const engine = withEngineFaults({ ...(await engines.connect()), control }, env);
  const plan = {
    drill: { id: 'two', does: 'Breaks two.', breaks: [], hold: 'recovered', expects: {} },
    breaks: kinds.map((kind, index) => ({
      fault: { kind, percent: 100 },
      afterMs: index === 0 ? 0 : afterMs,
      targets: [
        { name: `redis${index + 1}`, system: 'redis', container: `c${index + 1}`, containerId: `redis${index + 1}` },
      ],
    })),
    predictions: {},
  } as unknown as DrillPlan;
  const recorder = createDrillRecorder(plan, () => {});
  const journal = openJournal({ env, project: 'shop' });
  const context = {
    platform: engine,
    project: 'shop',
    host: null,
    env,
    discoverMembers: async () => [],
    apps: async () => [],
    openMonitor: () => expect.fail(),
  };
  const safety = await startSafetyNet({ plan, context, journal, watchdogArgv: fakeWatchdogArgv, run: 'r', recorder });
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const begin = (access: readonly MemberAccess[] = []) =>
    injectFaults({ plan, context, access, ledgers: [], safety, recorder, stackState, signal: stop.signal });
  const left = async () => (await journal.list()).entries.map(({ what }) => what);
  return { begin, safety, journal, left, recorder, plan, stop, calls: fake.calls, engines };
}

test('all faults are journaled before any is injected, and the journal is empty after the undo', async () => {
  const journalContents: string[][] = [];
  const drill = await drillWith(['kill', 'pause'], {
    kill: async () => void journalContents.push(await drill.left()),
    pause: async () => void journalContents.push(await drill.left()),
  });
  expect(await drill.begin()).toMatchObject({ hasUndo: true });
  expect(journalContents).toEqual([
    ['kill: redis1', 'pause: redis2'],
    ['kill: redis1', 'pause: redis2'],
  ]);
  expect(await drill.safety.heal()).toBe(true);
  expect(await drill.left()).toEqual([]);
  expect(drill.calls).toEqual(expect.arrayContaining(['start redis1', 'unpause redis2']));
});

test('a delayed fault is journaled only when it is due, because healing waits on recent entries', async () => {
  const journalContents: string[][] = [];
  const note = async () => void journalContents.push(await drill.left());
  const drill = await drillWith(['kill', 'pause'], { kill: note, pause: note }, 200);
  await drill.begin();
  expect(journalContents).toEqual([['kill: redis1'], ['kill: redis1', 'pause: redis2']]);
});

test('a rejected injection undoes the other faults, and the drill is not reported as not run', async () => {
  const drill = await drillWith(['kill', 'pause'], {
    pause: () => Promise.reject(new StackError('rejected', 'no cgroup freezer')),
  });
  await expect(drill.begin()).rejects.toThrow('no cgroup freezer');
  expect(drill.calls).toContain('start redis1');
  expect(await drill.left()).toEqual([]);
  const end = (healed: boolean) =>
    buildAbortedReport({ ...drill, stack: 'shop' }, { code: 'rejected', text: 'no cgroup freezer' }, healed);
  expect(end(true)).toMatchObject({ verdict: 'inconclusive', healed: true, injectedAt: expect.any(String) });
  expect(end(false)).toMatchObject({ verdict: 'failed', healed: false, codes: ['drill.not-healed', 'rejected'] });
});

const engineFailure = () => new StackError('rejected', 'the engine failed', { cause: { statusCode: 500 } });

test.each([
  ['certainly not started', () => throwAsNotStarted(engineFailure()), 'not-run', 0],
  ['perhaps started', () => Promise.reject(engineFailure()), 'inconclusive', 1],
])('a network fault whose helper has %s does not fail the drill', async (_, fail, verdict, entries) => {
  const drill = await drillWith(['loss'], { runSidecar: async () => fail() });
  drill.engines.put({ ...details('redis1'), networks: [{ name: 'shop', address: '10.0.0.1', aliases: [] }] });
  await expect(drill.begin()).rejects.toThrow('the engine failed');
  expect(await drill.left()).toHaveLength(entries);
  const error = { code: 'rejected', text: 'the engine failed' };
  expect(buildAbortedReport({ ...drill, stack: 'shop' }, error, entries === 0).verdict).toBe(verdict);
});

test.each([
  ['fails once', [engineFailure()], false],
  ['hangs once', [new StackError('timeout', 'no answer')], true],
  ['fails twice', [engineFailure(), engineFailure()], true],
])('whether an undo that %s has prolonged the fault is noted', async (_, errors, isDelayed) => {
  async function unpause(): Promise<void> {
    const error = errors.shift();
    if (error !== undefined) throw error;
  }
  const drill = await drillWith(['pause'], { unpause });
  await drill.begin();
  await retryOnce(() => drill.safety.heal());
  expect([await drill.left(), drill.safety.wasUndoDelayed()]).toEqual([[], isDelayed]);
});

test('an injection that timed out is waited for before its journal entry is removed', async () => {
  const drill = await drillWith(['pause'], {
    pause: async () => {
      setTimeout(() => drill.engines.put(details('redis1', 'paused')), 1_000);
      throw new StackError('timeout', 'pause container: the engine did not answer');
    },
  });
  await expect(drill.begin()).rejects.toMatchObject({ code: 'timeout' });
  expect(drill.calls).toContain('unpause redis1');
  expect(await drill.left()).toEqual([]);
});

test('a fault that cannot be undone stays in the journal, and the drill reports the original error', async () => {
  const drill = await drillWith(['kill', 'pause'], {
    pause: () => Promise.reject(new StackError('rejected', 'no cgroup freezer')),
    start: () => Promise.reject(new StackError('rejected', 'no space left')),
  });
  await expect(drill.begin()).rejects.toThrow('no cgroup freezer');
  expect(await drill.left()).toEqual(['kill: redis1']);
  await expect(drill.safety.heal()).rejects.toThrow('no space left');
});

test('a drill that is stopped before its second fault injects nothing more', async () => {
  const drill = await drillWith(['kill', 'pause'], {}, 60_000);
  const begun = drill.begin();
  await expect.poll(() => drill.calls.join()).toMatch(/^kill redis1/);
  drill.stop.abort();
  await expect(begun).rejects.toThrow();
  expect(drill.calls.filter((call) => call.startsWith('pause'))).toEqual([]);
  expect(await drill.left()).toEqual([]);
});

test('healing reports that another process has already undone the fault', async () => {
  const drill = await drillWith(['kill']);
  await drill.begin();
  const [entry] = (await drill.journal.list()).entries;
  await drill.journal.remove(entry?.id ?? '');
  expect(await drill.safety.heal()).toBe(false);
});

test('a dead watchdog is replaced before another fault is injected', async () => {
  const { journal, plan, recorder } = await drillWith(['kill']);
  const env = tempStateEnv();
  const started = `${env.XDG_STATE_HOME}/started`;
  const script = `require('fs').appendFileSync(${JSON.stringify(started)}, 'x'); console.log('ready')`;
  const engine = await fakeEngine([]).connect();
  const context = {
    platform: engine,
    project: 'shop',
    host: null,
    env,
    discoverMembers: async () => [],
    apps: async () => [],
    openMonitor: () => expect.fail(),
  };
  const watchdogArgv = [process.execPath, '-e', script, '--'];
  const safety = await startSafetyNet({ plan, context, journal, watchdogArgv, run: 'd', recorder });
  await expect
    .poll(async () => {
      await safety.recordFault('kill: redis1', [{ op: 'start', container: 'c', name: 'redis1' }], 60_000);
      return readFileSync(started, 'utf8').length;
    })
    .toBeGreaterThan(1);
});

test('a request that the system refuses for its login does not count as an injected fault', async () => {
  const server = await startRedis(() => new Error('NOPERM this user has no permissions to run sentinel|masters'));
  onTestFinished(() => server.close());
  const drill = await drillWith(['sentinel-failover']);
  await expect(drill.begin([accessTo(server.port, 'sentinel')])).rejects.toMatchObject({ kind: 'unauthorized' });
  const report = buildAbortedReport({ ...drill, stack: 'shop' }, { code: 'unauthorized', text: 'NOPERM' }, true);
  expect(report).toMatchObject({ verdict: 'not-run', injectedAt: null });
});
