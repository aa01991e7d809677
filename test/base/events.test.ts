import { expect, test } from 'vitest';
import { initiatorOf } from '../../source/base/events.ts';

test.each([
  ['drill redis-master-kill', 'drill'],
  ['action Restart web', 'action'],
  ['drill-db', undefined],
  ['actions-cache', undefined],
  [null, undefined],
])('an event by %s has the initiator %s', (by, initiator) => {
  expect(initiatorOf(by)).toBe(initiator);
});
