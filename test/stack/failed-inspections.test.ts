import { expect, test } from 'vitest';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import * as h from '../helpers/snapshots.ts';

const problem = { kind: 'timeout', message: 'no answer', cause: null, tookMs: null } as const;

function assessWithFailure(service: string, ageMs: number | null, ...modifiers: h.Modifier[]) {
  const snapshot: Snapshot = h.withChanges(h.healthySnapshot(), ...modifiers);
  const container = snapshot.containers.find((candidate) => candidate.service === service)?.name ?? '';
  const detailsAt = ageMs === null ? null : snapshot.at - ageMs;
  return assessSnapshot({ ...snapshot, uninspected: [{ container, problem, detailsAt }] }).verdict;
}

test('a healthy stack is not OK while a container has only old details', () => {
  expect(assessWithFailure('etcd3', 42_000)).toMatchObject({
    level: 'unknown',
    reasons: [{ code: 'engine.container-not-inspected', member: 'etcd3', text: expect.stringContaining('42') }],
  });
});

test("a failed inspection does not hide another member's problem", () => {
  const { level, reasons } = assessWithFailure('etcd3', null, h.stopped('redis2'));
  expect(level).toBe('degraded');
  expect(reasons.map(({ member }) => member)).toEqual(expect.arrayContaining(['redis2', 'etcd3']));
});
