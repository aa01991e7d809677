import { expect, test } from 'vitest';
import { type ClientContext, findFix } from '../../../source/evidence/advise/client-fixes.ts';
import type { ErrorRow } from '../../../source/model/errors.ts';
import { stateFromSnapshot } from '../../actions/fake-dependencies.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

const text = 'cannot execute INSERT in a read-only transaction';
const error = { client: 'web', member: 'patroni3', protocol: 'postgres', kind: 'read-only', text } as ErrorRow;

test.each([
  ['patroni', 'patroni3', ['patroni2']],
  ['haproxy', 'balancer', ['balancer']],
])('a client that writes to a replica over %s %s is pointed to %s', (system, member, expected) => {
  const evidence = { links: [{ client: 'web', system, member }] };
  const context = { ...stateFromSnapshot(healthySnapshot()), evidence } as unknown as ClientContext;
  expect(findFix(error, context)?.match(/patroni2|balancer/g)).toEqual(expected);
});
