import { expect, test } from 'vitest';
import { StackError } from '../../../../source/base/errors.ts';
import { etcdDrills } from '../../../../source/systems/etcd/drills/drills.ts';
import { fakeEngine } from '../../../helpers/fake-engine.ts';
import { containerWith } from '../../../platform/containers.ts';

const withFile = { argv: ['etcd', '--config-file', '/etcd.yml', '--election-timeout', '2000'] };

async function readFacts(startup: Parameters<typeof containerWith>[0], readFile: () => Promise<string>) {
  const details = containerWith({ ...startup, pid: null });
  const platform = { ...(await fakeEngine([details]).connect()), readFile };
  return etcdDrills.facts?.([details], platform);
}

test.each([
  ['a flag', { argv: ['etcd', '--election-timeout', '5000'] }],
  ['a variable', { argv: ['etcd'], env: { ETCD_ELECTION_TIMEOUT: '5000' } }],
  ['a script', { argv: ['sh', '-c', 'exec etcd --name a --election-timeout 5000'] }],
  ['a file, which overrides the flags', withFile],
])('the election timeout is read from %s', async (_, startup) => {
  expect(await readFacts(startup, async () => 'election-timeout: 5000')).toEqual({ etcdElectionMs: 5_000 });
});

test('a file without an election timeout leaves the default', async () => {
  expect(await readFacts(withFile, async () => 'name: a')).toEqual({ etcdElectionMs: 1_000 });
});

test.each(['rejected', 'timeout'] as const)('the election timeout is unknown if its file gives %s', async (kind) => {
  expect(await readFacts(withFile, () => Promise.reject(new StackError(kind, 'no file')))).toEqual({});
});
