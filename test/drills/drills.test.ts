import { expect, test, vi } from 'vitest';
import { createDrillController } from '../../source/drills/controller.ts';
import { createDrillRunner, type DrillRunner } from '../../source/drills/runner.ts';
import type { DrillReport } from '../../source/model/drills/report.ts';
import type { DrillContext, DrillProgress } from '../../source/systems/contract/drills/types.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';
import { progress } from '../ui/screens/fake-drills.ts';
import { viewOf } from '../ui/screens/screen.ts';

test('plans are null until the first refresh', async () => {
  const runner = { refresh: async () => {} } as unknown as DrillRunner;
  const open = async () => ({
    runner,
    plans: () => [],
    hold: async () => {},
    apps: async () => [],
    heal: async () => [],
    abandonedEntries: async () => [],
  });
  const drills = createDrillController({ open, abandonedEntries: [], perSecond: 20 });
  const { report, snapshot } = viewOf(healthySnapshot());
  expect(drills.plans({ report, snapshot })).toBeNull();
  await drills.refresh();
  expect(drills.plans({ report, snapshot })).toEqual([]);
});

test('a finished drill can be dismissed while its report is being saved, but a running drill cannot', async () => {
  const kept = Promise.withResolvers<DrillReport>();
  let publish: (next: DrillProgress) => void = () => {};
  const run: DrillRunner['run'] = (_, { onProgress }) => {
    publish = onProgress;
    return kept.promise;
  };
  const runner = { run, refresh: async () => {} } as unknown as DrillRunner;
  const open = async () => ({
    runner,
    plans: () => [],
    hold: async () => {},
    apps: async () => [],
    heal: async () => [],
    abandonedEntries: async () => [],
  });
  const drills = createDrillController({ open, abandonedEntries: [], perSecond: 20 });
  await drills.refresh();
  drills.start(progress().plan);
  publish(progress({ stage: 'recovering' }));
  drills.dismiss();
  expect(drills.progress.get()?.stage).toBe('recovering');
  publish(progress({ stage: 'done' }));
  drills.dismiss();
  expect(drills.progress.get()).toBeNull();
});

test('a drill reports the preparing stage immediately, before any member is queried', async () => {
  const state = createTestFolder();
  const discoverMembers = () => Promise.reject(new Error('discovery failed'));
  const context = {
    env: { XDG_STATE_HOME: state },
    project: 'paws',
    host: null,
    platform: {},
    discoverMembers,
  } as unknown as DrillContext;
  const drilling = createDrillRunner({ context, watchdogArgv: [] });
  const stages: string[] = [];
  const onProgress = ({ stage }: DrillProgress) => stages.push(stage);
  const run = drilling.run(progress().plan, { perSecond: 20, onProgress, signal: new AbortController().signal });
  expect(stages).toEqual(['preparing']);
  expect(await run).toMatchObject({ verdict: 'not-run', why: expect.stringContaining('discovery failed') });
  expect(stages.at(-1)).toBe('done');
});

test('a drill that is confirmed during the search for applications checks them', async () => {
  const search = Promise.withResolvers<{ url: string }[]>();
  const run = vi.fn<DrillRunner['run']>(() => new Promise(() => {}));
  const open = async () => ({
    runner: { run, refresh: async () => {} } as unknown as DrillRunner,
    plans: () => [],
    hold: async () => {},
    apps: () => search.promise,
    heal: async () => [],
    abandonedEntries: async () => [],
  });
  const drills = createDrillController({ open, abandonedEntries: [], perSecond: 20 });
  void drills.refresh();
  await expect.poll(() => drills.plans(viewOf(healthySnapshot()))).toEqual([]);
  drills.start(progress().plan);
  search.resolve([{ url: 'http://127.0.0.1:8080/health' }]);
  expect(await run.mock.calls[0]?.[1].apps).toEqual([{ url: 'http://127.0.0.1:8080/health' }]);
});
