import { expect, test } from 'vitest';
import type { ContainerEventType } from '../../source/platform/container.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { containerDifferences, engineEventToChangeEvent } from '../../source/stack/container-differences.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';

const rows = assessSnapshot(healthySnapshot()).containers;
const row = (service: string) => {
  const found = rows.find((row) => row.service === service);
  if (found === undefined) throw new Error(`no ${service}`);
  return found;
};

test("a member's container going down is marked as a cause in its system, and coming back is not", () => {
  const patroni1 = row('patroni1');
  const eventFor = (type: ContainerEventType, details = {}) =>
    engineEventToChangeEvent(patroni1, { containerId: patroni1.id, type, ...details });
  const cause = { system: 'patroni', mark: 'cause' };
  expect(eventFor('exited', { exitCode: 137 })).toMatchObject({
    ...cause,
    code: 'container.killed',
    subject: 'patroni1',
  });
  expect(eventFor('paused')).toMatchObject(cause);
  expect(eventFor('out-of-memory')).toMatchObject(cause);
  for (const type of ['started', 'resumed', 'unhealthy'] as const) {
    expect([type, eventFor(type)]).toEqual([type, expect.objectContaining({ system: 'patroni' })]);
    expect(eventFor(type)).not.toHaveProperty('mark');
  }
  expect(containerDifferences([patroni1], [{ ...patroni1, state: 'exited', exitCode: 1 }])).toMatchObject([cause]);
  const backend = row('backend');
  expect(containerDifferences([backend], [{ ...backend, state: 'exited', exitCode: 1 }])).toMatchObject([
    { system: 'containers', mark: 'cause' },
  ]);
});
