import { expect, test } from 'vitest';
import { interruptsClients } from '../../../source/evidence/links/stack.ts';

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
