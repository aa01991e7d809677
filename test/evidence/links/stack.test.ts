import { expect, test } from 'vitest';
import { interruptsClients, isServerOut } from '../../../source/evidence/links/stack.ts';
import { createKnownProblemCheck } from '../../../source/evidence/rules/input.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import * as h from '../../helpers/snapshots.ts';

test.each([
  ['postgres.lock-wait', 'degraded', 'db', false],
  ['postgres.member-down', 'degraded', 'db', true],
  ['postgres.member-unresponsive', 'degraded', 'db', true],
  ['postgres.member-down', 'degraded', 'replica', false],
  ['postgres.no-primary', 'down', undefined, true],
] as const)('%s (%s) of %s interrupts the clients of db: %s', (code, level, member, expected) => {
  const finding = { system: 'postgres', code, level, ...(member && { member }), text: '' } as const;
  expect(interruptsClients(finding, { system: 'postgres', name: 'db' })).toBe(expected);
});

test.each([
  ['redis2', true],
  ['redis3', false],
])('while redis2 has no network, the clients of %s have lost it: %s', (name, expected) => {
  const snapshot = h.withChanges(h.healthySnapshot(), h.disconnected('redis2'));
  const report = assessSnapshot(snapshot);
  const stack = { snapshot, report, hasKnownProblem: createKnownProblemCheck(report) };
  expect(isServerOut({ system: 'redis', name }, stack)).toBe(expected);
});
