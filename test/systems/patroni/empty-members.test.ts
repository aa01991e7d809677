import { expect, test } from 'vitest';
import { emptyCandidatesRule } from '../../../source/systems/patroni/diagnosis/empty-candidates.ts';
import { emptyClusterRule } from '../../../source/systems/patroni/diagnosis/empty-cluster.ts';
import { readClusterKey, waitingMessage } from '../../../source/systems/patroni/diagnosis/empty-members.ts';
import { storeSettings } from '../../../source/systems/patroni/diagnosis/facts.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { ruleInputOf } from '../../helpers/rules.ts';
import * as h from '../../helpers/snapshots.ts';
import { containerWith } from '../../platform/containers.ts';
import { accessTo } from '../fake-server.ts';

/** The input for a cluster whose members have these variables and this file, and whose etcd has these `keys`. */
async function inputWith(
  env: Record<string, string>,
  file: string,
  keys: Record<string, string>,
  ...changes: h.Modifier[]
) {
  const details = containerWith({ argv: ['patroni', '/db.yml'], env, pid: null });
  const platform = { ...(await fakeEngine([details]).connect()), readFile: async () => file };
  const input = ruleInputOf('patroni', h.withChanges(h.healthySnapshot(), ...changes), {
    [storeSettings.name]: await storeSettings.read({ platform, details, access: accessTo(1, 'patroni') }, {} as never),
    log: { lines: [{ text: waitingMessage }] },
    ...Object.fromEntries(Object.entries(keys).map(([key, value]) => [`etcd.key ${key}`, value])),
  });
  return { ...input, coordinators: input.membersOf('etcd') };
}

test.each([
  [{}, '', '/service/paws/sync'],
  [{ PATRONI_CITUS_GROUP: '0' }, '', '/service/paws/0/sync'],
  [{ PATRONI_CITUS_GROUP: '' }, 'citus: { group: 2 }', '/service/paws/2/sync'],
  [{ PATRONI_NAMESPACE: '/db/' }, 'citus: { group: 2 }', '/db/paws/2/sync'],
])('a member with the variables %j and the file %j has the key %s', async (env, file, key) => {
  const input = await inputWith(env, file, { [key]: 'found' });
  expect(input.members.map((member) => readClusterKey('sync', member, input)?.value)).toContain('found');
});

test.each([
  ['remove', emptyClusterRule, 'initialize', ['patroni1', 'patroni2', 'patroni3']],
  ['failover', emptyCandidatesRule, 'sync', ['patroni1', 'patroni2']],
])('the advice to run patronictl %s needs the key, and names any Citus group', async (command, rule, key, names) => {
  const value = '{"leader":"patroni2","sync_standby":"patroni1"}';
  const keys = { [`/service/paws/${key}`]: value, [`/service/paws/0/${key}`]: value };
  const status = { role: 'uninitialized', state: 'stopped', clusterUnlocked: true } as const;
  const emptied = names.map((name) => h.withMemberStatus('patroni', name, () => status));
  const advise = async (env: Record<string, string>, known: Record<string, string> = keys) =>
    rule.find?.(await inputWith(env, '', known, ...emptied))[0]?.fix;

  expect(await advise({ PATRONI_CITUS_GROUP: '0' })).toMatch(new RegExp(`patronictl ${command} .*--group 0`));
  expect(await advise({})).not.toContain('--group');
  expect(await advise({ PATRONI_CITUS_GROUP: '' })).not.toContain('--group');
  expect(await advise({}, {})).toBeUndefined();
});
