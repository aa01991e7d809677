import { expect, test } from 'vitest';
import { checkStackReadiness } from '../../../source/changes/wait/services.ts';
import type { Monitor } from '../../../source/monitor/types.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

test('up is not done until a test write is acknowledged', async () => {
  let snapshot = healthySnapshot();
  const member = assessSnapshot(snapshot).patroni?.leader ?? '';
  const beats = [
    { member, since: snapshot.at, why: 'no answer' },
    { member, since: null, why: null },
  ];
  const monitor = {
    start() {},
    store: { get: () => ({ snapshot, report: assessSnapshot(snapshot) }) },
    async sendTestWrites() {
      const patroni = beats.shift();
      if (patroni !== undefined) snapshot = { ...snapshot, testWrites: [{ ...patroni, system: 'patroni' }] };
    },
  } as unknown as Monitor;
  expect((await checkStackReadiness(monitor)).done).toBe(false);
  expect((await checkStackReadiness(monitor)).done).toBe(true);
});
