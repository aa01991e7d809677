import { expect, test, vi } from 'vitest';
import { createDrillController } from '../../../source/drills/controller.ts';
import { emptyDrillFacts } from '../../../source/drills/plan/facts.ts';
import { listDrillsStartingAt } from '../../../source/drills/plan/member-drills.ts';
import { planDrill } from '../../../source/drills/plan/plan.ts';
import type { ScreenHold } from '../../../source/drills/run/screen-hold.ts';
import type { DrillRunner } from '../../../source/drills/runner.ts';
import type { StackState } from '../../../source/model/view.ts';
import { listFailoverWaits } from '../../../source/ui/frame/activity-header.ts';
import { healthySnapshot, now, stopped, withChanges } from '../../helpers/snapshots.ts';
import { fakeActions } from './fake-actions.ts';
import { fakeDrills, progress } from './fake-drills.ts';
import { openScreen, viewOf } from './screen.ts';

const plans = (state: StackState, member?: string) =>
  listDrillsStartingAt(member, state).map((drill) => planDrill(drill, state, emptyDrillFacts));
const viewWithout = (member: string) => viewOf(withChanges(healthySnapshot(), stopped(member)));

async function openWithDrills() {
  const started = Promise.withResolvers<ScreenHold>();
  const runner = { refresh: async () => {} } as unknown as DrillRunner;
  const listNothing = async () => [];
  function hold(options: ScreenHold): Promise<void> {
    started.resolve(options);
    return new Promise(() => {});
  }
  const drills = createDrillController({
    open: async () => ({ runner, plans, hold, apps: listNothing, heal: listNothing, abandonedEntries: listNothing }),
    abandonedEntries: [],
    perSecond: 20,
  });
  return { screen: await openScreen({ size: [120, 40], drills, actions: fakeActions() }), started: started.promise };
}

test("the drill menu begins with the leader kill of the selected member's system", async () => {
  const { screen } = await openWithDrills();
  screen.type('4j!');
  await screen.until(/SYSTEM.*\n.*Redis +kill master +redis1 /);
});

test.each([
  [undefined, ['patroni-leader-kill', 'redis-master-kill', 'etcd-leader-kill', 'patroni-leader-stop']],
  ['sentinel3', ['redis-master-kill', 'patroni-leader-kill', 'etcd-leader-kill', 'hold-kill:sentinel3']],
  ['etcd2', ['etcd-leader-kill', 'patroni-leader-kill', 'redis-master-kill', 'etcd-move-leader']],
])('with %s selected, the leader kills precede the other drills', (member, first) => {
  const ids = plans(viewOf(), member).map(({ drill }) => drill.id);
  expect(ids.slice(0, 4)).toEqual(first);
  expect(ids).toEqual([...new Set(ids)]);
});

test("a fault is held from a member's row, shows in other views, and H releases it", async () => {
  const { screen, started } = await openWithDrills();
  screen.type('3j!');
  await screen.until(/kill and hold +patroni2/);
  screen.type('/hold-kill\r\r');
  await screen.until(/Type patroni2/);
  screen.type('patroni2\r');
  const { plan, released, signal, onProgress } = await started;
  const held = progress({ plan, stage: 'recovering' });
  onProgress(held);
  screen.type('?');
  await screen.until(/FAULT HELD.*patroni2/);

  screen.type('H');
  await expect.poll(() => released.aborted).toBe(true);
  expect(signal.aborted).toBe(false);
  onProgress({ ...held, stage: 'done', holdError: 'the undo failed' });
  expect(await screen.until(/the undo failed/)).not.toMatch(/FAULT HELD/);
});

test('the fix for a held fault is its release', async () => {
  const drills = { ...fakeDrills(), release: vi.fn() };
  const plan = plans(viewOf(), 'etcd3').find(({ drill }) => drill.isHeldByUser);
  const held = progress({ ...(plan && { plan }), stage: 'recovering' });
  vi.spyOn(drills.progress, 'get').mockReturnValue(held);
  const screen = await openScreen({ view: viewWithout('etcd3'), drills, actions: fakeActions() });
  screen.type('f');
  await screen.until(/Enter: Release/);
  screen.type('\r');
  await expect.poll(() => drills.release).toHaveBeenCalledOnce();
});

test.each(['etcd1', 'patroni1', 'patroni2', 'redis1', 'sentinel1'])('faults can be held on %s', (member) => {
  const held = plans(viewOf(), member).filter(({ drill }) => drill.isHeldByUser);
  expect(held.map(({ missing }) => missing)).toEqual([[], [], []]);
});

test.each([
  ['patroni2', ['lease']],
  ['redis1', ['detection']],
  ['patroni1', []],
  ['redis2', []],
])('without %s, a failover waits for %j', (member, timers) => {
  expect(listFailoverWaits(viewWithout(member)).map(({ timer }) => timer)).toEqual(timers);
});

test.each([
  ['a lease that was just read is exact', now, /patroni2 expires in 9 s *\n/],
  ["an earlier leader's lease leaves an estimate", now - 600_000, /patroni2 expires in \d+ s \(estimate\)/],
])('%s', async (_, readAt, banner) => {
  const lease = { latest: () => ({ readAt, endsAt: readAt + 9_000 }), update: async () => {} };
  const screen = await openScreen({ view: viewWithout('patroni2'), drills: { ...fakeDrills(), lease } });
  await screen.until(banner);
});
