import { expect, test } from 'vitest';
import { etcdDrills } from '../../../../source/systems/etcd/drills/drills.ts';
import { containerWith } from '../../../platform/containers.ts';

test.each([
  ['a flag', { argv: ['etcd', '--election-timeout', '5000'] }],
  ['a variable', { argv: ['etcd'], env: { ETCD_ELECTION_TIMEOUT: '5000' } }],
  ['a script', { argv: ['sh', '-c', 'exec etcd --name a --election-timeout 5000'] }],
])('the election timeout is read from %s', (_, startup) => {
  expect(etcdDrills.facts?.([containerWith(startup)])).toEqual({ etcdElectionMs: 5_000 });
});
