import { expect, test } from 'vitest';
import type { Reading } from '../../source/base/reading.ts';
import { tunnelFailedCode } from '../../source/model/presence.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { healthySnapshot, stopped, withChanges } from '../helpers/snapshots.ts';

const message = 'the port-forward failed: HTTP 500';
const problem = { kind: 'unreachable', code: tunnelFailedCode, message, cause: null, tookMs: null } as const;
const systems = ['etcd', 'patroni', 'redis', 'sentinel'] as const;

/** Each bit of `mask` selects a member. */
function withFailedTunnels(snapshot: Snapshot, system: (typeof systems)[number], mask: number, wasRead = true) {
  const last = wasRead ? { at: snapshot.at - 9_000 } : { at: null, value: null };
  const fail = (reading: Reading<unknown>) => ({ ...reading, ...last, status: 'failed', problem });
  const members = snapshot[system]?.map((member, index) => {
    if ((mask & (1 << index)) === 0) return member;
    const readings = 'postgres' in member ? { postgres: fail(member.postgres) } : {};
    return { ...member, ...readings, reading: fail(member.reading) };
  });
  return { ...snapshot, [system]: members } as Snapshot;
}

test.each(systems)('%s is unknown, whichever of its tunnels fail', (system) => {
  for (const wasRead of [true, false]) {
    for (let mask = 1; mask < 8; mask++) {
      const report = assessSnapshot(withFailedTunnels(healthySnapshot(), system, mask, wasRead));
      const reasons = JSON.stringify(report.verdict.reasons);
      expect([report.verdict.level, report[system]?.verdict], reasons).toEqual(['unknown', 'unknown']);
      expect(reasons).toContain(message);
    }
  }
});

test("a failed tunnel does not hide another member's outage", () => {
  const snapshot = withFailedTunnels(withChanges(healthySnapshot(), stopped('etcd3')), 'etcd', 1);
  expect(assessSnapshot(snapshot).etcd?.verdict).toBe('degraded');
});
