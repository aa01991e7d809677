import { expect, test } from 'vitest';
import type { HeartbeatState } from '../../source/base/heartbeat.ts';
import type { DiscoveredStack } from '../../source/model/access.ts';
import { createHeartbeatController } from '../../source/monitor/heartbeat.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
import { accessTo } from '../systems/fake-server.ts';

test('only an acknowledged test write clears an earlier failed one', async () => {
  const healthy = assessSnapshot(healthySnapshot());
  const name = healthy.patroni?.leader ?? '';
  const failed = { member: name, since: 1, why: 'refused' };
  const acknowledged = { member: name, since: null, why: null };
  const answers: (HeartbeatState | null)[] = [failed, null, acknowledged];
  const options = {
    open: null,
    loadTestWrite: async () => async () => answers.shift() ?? null,
    writesToAnyStack: true,
  };
  const heartbeat = createHeartbeatController(
    options,
    () => {},
    () => null,
  );
  const access = [accessTo(1, 'patroni', { member: { name, system: 'patroni', container: name, aliases: [] } })];
  heartbeat.follow({ access } as unknown as DiscoveredStack);
  for (const expected of [failed, failed, acknowledged]) {
    await heartbeat.sendTestWrites(healthy);
    expect(heartbeat.read().heartbeat?.patroni).toEqual(expected);
  }
});
