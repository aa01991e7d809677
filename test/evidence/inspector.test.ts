import { expect, onTestFinished, test, vi } from 'vitest';
import { createInspector } from '../../source/evidence/inspector.ts';
import { createObstacle } from '../../source/model/member-reasons.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { systems } from '../../source/systems/systems.ts';
import * as h from '../helpers/snapshots.ts';

/** Runs one inspection for each entry, while containers restart. Returns the members with a reason after each one. */
async function inspectChangingStack(membersWithObstacle: readonly string[]) {
  const healthy = h.healthySnapshot();
  const view = healthy.engine;
  const inspector = createInspector(
    {
      isContinuous: true,
      getState: () => ({ platform: {} as Platform, view, discovered: null }),
      onEvidence: () => {},
      emit: () => {},
      now: () => h.now,
    },
    async () => [],
  );
  const inspection = vi.spyOn(systems.patroni, 'inspection');
  onTestFinished(() => {
    inspector.stop();
    inspection.mockRestore();
  });
  let startedAt = h.now - 3_600_000;
  function restartContainers(): void {
    startedAt += 1;
    const snapshot = { ...healthy, containers: healthy.containers.map((container) => ({ ...container, startedAt })) };
    inspector.follow({ snapshot, report: assessSnapshot(snapshot) });
  }

  restartContainers();
  const reported = [];
  for (const member of membersWithObstacle) {
    inspection.mockResolvedValue({
      log: {},
      async inspect() {
        restartContainers();
        return { findings: [createObstacle('patroni', member, 'rejects the login', 'allow the login')] };
      },
    });
    await inspector.inspect();
    reported.push(inspector.read().evidence?.reasons.map((reason) => reason.member) ?? []);
  }
  return reported;
}

test('while the stack keeps changing, a problem is reported when two inspections in a row find it', async () => {
  expect(await inspectChangingStack(['patroni2', 'patroni2'])).toEqual([[], ['patroni2']]);
});

test('while the stack keeps changing, a problem that the next inspection does not find is not reported', async () => {
  expect(await inspectChangingStack(['patroni2', 'patroni3', 'patroni2'])).toEqual([[], [], []]);
});
