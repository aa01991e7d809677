import { expect, test } from 'vitest';
import { planOf, stackStateOf } from '../../drills/stack-state.ts';
import { haproxyMember, pgbouncerMember } from '../../helpers/proxies.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

function addedMs(drill: string, host: string, connectTimeoutMs: number, loginRetryMs: number): number {
  const pgbouncer = [pgbouncerMember({ host }, { reconnect: { connectTimeoutMs, loginRetryMs } })];
  const { predictions } = planOf(
    drill,
    stackStateOf({ ...healthySnapshot(), haproxy: [haproxyMember('patroni1')], pgbouncer }),
  );
  expect(predictions.pgbouncer?.minMs).toBe(predictions.patroni?.minMs);
  return (predictions.pgbouncer?.boundMs ?? 0) - (predictions.patroni?.boundMs ?? 0);
}

test('the prediction adds the longer of the connect timeout and the login retry to the checks of HAProxy', () => {
  expect(addedMs('patroni-switchover', 'haproxy', 15_000, 1_000)).toBe(16_000);
  expect(addedMs('patroni-switchover', 'haproxy', 3_000, 15_000)).toBe(16_000);
  expect(addedMs('patroni-switchover', 'haproxy', 3_000, 1_000)).toBe(4_000);
});

test('HAProxy adds nothing to a pooler that connects to a member directly', () => {
  expect(addedMs('patroni-switchover', 'patroni1', 3_000, 1_000)).toBe(3_000);
});

test('nothing is added when writes are predicted to continue', () => {
  expect(addedMs('etcd-leader-kill', 'haproxy', 15_000, 15_000)).toBe(0);
});
