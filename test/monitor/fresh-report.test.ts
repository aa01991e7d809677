import { afterEach, expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { createReason } from '../../source/model/member-reasons.ts';
import type { CreateInspector, Monitor } from '../../source/monitor/types.ts';
import { details, fakeEngine } from '../helpers/fake-engine.ts';
import { answer, names, watch } from './redis-monitor.ts';

let monitor: Monitor;
afterEach(() => monitor.stop());

/** A monitor that has polled and inspected a healthy stack, and learns of no change by itself. */
async function openHealthy() {
  const world = { silentMember: '', failsInspection: false, isEngineDown: false };
  const engine = fakeEngine(names.map((name) => details(name)));
  const platform = await engine.connect();
  async function listConditions() {
    if (world.isEngineDown) throw new StackError('timeout', 'no answer');
    const containers = (await platform.list()).map(({ container }) => container);
    return new Map(containers.map(({ id, state }) => [id, { state, isUnhealthy: false }]));
  }
  async function query(name: string): Promise<unknown> {
    if (name === world.silentMember) throw new StackError('timeout', 'no answer');
    return answer(name);
  }
  // Like the real one, it reuses the result of its first inspection.
  const createInspector: CreateInspector = ({ onEvidence }) => {
    const reasons = world.failsInspection ? [createReason('engine.inspection-failed', 'degraded', null, 'failed')] : [];
    const evidence = { at: Date.now(), entryPoints: [], limits: [], recurringLogLines: [], unchecked: [], reasons };
    return {
      follow() {},
      inspect: async () => onEvidence(),
      read: () => ({ evidence }),
      followLogs: () => new Map(),
      stop() {},
    };
  };
  const inspector = { isContinuous: true, load: async () => createInspector };
  monitor = watch({ ...engine, connect: async () => ({ ...platform, listConditions }) }, query, { inspector });
  await monitor.refresh();
  await monitor.inspect();
  expect((await makeReport())?.verdict.level).toBe('ok');
  return { world, engine };
}

const makeReport = () => monitor.makeFreshReport({ isReadOnly: false });

test("a fresh report has a new inspection's findings, and leaves the monitor's evidence alone", async () => {
  const { world } = await openHealthy();
  world.failsInspection = true;
  expect((await makeReport())?.verdict.reasons.map(({ code }) => code)).toEqual(['engine.inspection-failed']);
  expect(monitor.store.get()?.report.verdict.level).toBe('ok');
});

test('a fresh report shows an exit that no event has reported', async () => {
  const { engine } = await openHealthy();
  engine.put(details('redis2', 'exited'));
  expect((await makeReport())?.verdict.level).toBe('degraded');
});

test('there is no fresh report if a member has just fallen silent, although its last answer is recent', async () => {
  const { world } = await openHealthy();
  world.silentMember = 'redis2';
  expect(await makeReport()).toBeNull();
});

test('there is no fresh report if the engine does not answer, or while the monitor is suspended', async () => {
  const { world } = await openHealthy();
  world.isEngineDown = true;
  expect(await makeReport()).toBeNull();
  world.isEngineDown = false;
  monitor.suspend();
  expect(await makeReport()).toBeNull();
});
