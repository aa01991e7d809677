import { expect, test } from 'vitest';
import { StackError } from '../../../../source/base/errors.ts';
import type { MemberAccess } from '../../../../source/model/access.ts';
import { etcdRejoinAction } from '../../../../source/systems/etcd/actions/rejoin.ts';
import { fakeActionDependencies, serviceTarget } from '../../../actions/fake-dependencies.ts';
import { startHttp } from '../../../drills/fake-etcd.ts';
import { threeMembersOf } from '../../../drills/signals.ts';
import { parseComposeFile } from '../../../helpers/compose-file.ts';
import { healthySnapshot, stopped, withChanges } from '../../../helpers/snapshots.ts';
import { containerWith } from '../../../platform/containers.ts';
import { accessTo } from '../../fake-server.ts';

const flags = ['--name', 'etcd3', '--data-dir=/data/', '--initial-advertise-peer-urls', 'http://etcd3:2380'];
const first = ['--initial-cluster-state', 'new', '--initial-cluster=etcd3=http://etcd3:2380'];
const url = (name: string) => [`http://${name}:2380`];

/** A cluster of two running members and a stopped third, configured by flags, that is in the member list if `listed`. */
async function cluster({ listed = true, destination = '/data', control = {} }) {
  const named = (id: number, name: string) => ({ ID: String(id), name, peerURLs: url(name) });
  let members = [named(1, 'etcd1'), named(2, 'etcd2'), ...(listed ? [named(3, 'etcd3')] : [])];
  const ran: string[] = [];
  const access: MemberAccess[] = [];
  for (const member of threeMembersOf('etcd')) {
    const { port } = await startHttp((path, body) => {
      if (path.endsWith('/list')) return { body: { members } };
      ran.push(`${path} ${JSON.stringify(body)}`);
      if (path.endsWith('/remove')) members = members.filter(({ ID }) => ID !== (body as { ID: string }).ID);
      if (path.endsWith('/add')) members = [...members, { ...named(4, 'etcd3'), name: '' }];
      return { body: { members } };
    });
    access.push({ ...accessTo(port, 'etcd'), member });
  }
  const run = async (argv: readonly string[]) => {
    const args = argv.slice(argv.indexOf('run'));
    ran.push(args.join(' '));
    if (args.includes('--detach')) {
      members = members.map((member) => (member.name === '' ? { ...member, name: 'etcd3' } : member));
      fake.change(healthySnapshot());
    }
    return { exitCode: 0, stdout: '', stderr: '' };
  };
  const container = containerWith({
    argv: ['etcd', ...flags, ...first],
    mounts: [{ type: 'volume', name: 'paws_etcd3', destination }],
    container: { name: 'paws-etcd3-1', service: 'etcd3', image: 'quay.io/coreos/etcd' },
  });
  const fake = fakeActionDependencies(withChanges(healthySnapshot(), stopped('etcd3')), {
    access,
    control,
    composeFile: parseComposeFile('services: {}', {}),
    containers: [container],
  });
  Object.assign(fake.dependencies.engine, { run });
  return { fake, ran };
}

const joins =
  'run --rm --detach --no-deps --use-aliases --name paws-etcd3-1-joins --entrypoint etcd etcd3 --name etcd3 --data-dir=/data/ ' +
  '--initial-advertise-peer-urls http://etcd3:2380 --initial-cluster-state existing ' +
  '--initial-cluster=etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380';
const added = '/v3/cluster/member/add {"peerURLs":["http://etcd3:2380"]}';

test.each([
  [
    'a listed member is removed, added again and started once with the join settings',
    true,
    ['/v3/cluster/member/remove {"ID":"3"}'],
  ],
  ['a member that an interrupted run already removed is only added and started', false, []],
])('%s', async (_, listed, removed) => {
  const { fake, ran } = await cluster({ listed });
  const result = await etcdRejoinAction.run(fake.runContext([serviceTarget('etcd3')]));
  expect(result).toContain('etcd3');
  expect(ran).toEqual([...removed, added, joins]);
  expect(fake.calls).toEqual([
    expect.stringMatching(/^keep etcd3 /),
    'stop paws-etcd3-1',
    'emptyFolder paws-etcd3-1 /data/member/wal',
    'emptyFolder paws-etcd3-1 /data/member/snap',
    'cli rm --force paws-etcd3-1-joins',
    'start paws-etcd3-1',
  ]);
});

test('a member whose data cannot be deleted stays in the cluster', async () => {
  const emptyFolder = () => Promise.reject(new StackError('rejected.not-emptied', 'the engine did not empty it'));
  const { fake, ran } = await cluster({ control: { emptyFolder } });
  await expect(etcdRejoinAction.run(fake.runContext([serviceTarget('etcd3')]))).rejects.toMatchObject({
    code: 'rejected.not-emptied',
  });
  expect(ran).toEqual([]);
  expect(fake.calls.at(-1)).toBe('start paws-etcd3-1');
});

test('a member whose volume is not under its data directory is left alone', async () => {
  const { fake } = await cluster({ destination: '/var/lib/etcd' });
  await expect(etcdRejoinAction.run(fake.runContext([serviceTarget('etcd3')]))).rejects.toMatchObject({
    code: 'precondition.no-volume',
  });
  expect(fake.calls).toEqual([]);
});

test('a member keeps its data if the others have stopped responding since the preview', async () => {
  const { fake } = await cluster({});
  fake.change(withChanges(healthySnapshot(), stopped('etcd1'), stopped('etcd2'), stopped('etcd3')));
  await expect(etcdRejoinAction.run(fake.runContext([serviceTarget('etcd3')]))).rejects.toMatchObject({
    kind: 'unreachable',
  });
  expect(fake.calls).toEqual([]);
});

test('rejoin is unavailable for a healthy member, for the leader and without a quorum', () => {
  const why = (name: string, ...gone: string[]) => {
    const { runContext } = fakeActionDependencies(
      withChanges(healthySnapshot(), ...gone.map((member) => stopped(member))),
    );
    return etcdRejoinAction.unavailable(serviceTarget(name), runContext([]).stackState);
  };
  expect(why('etcd3')).toContain('healthy');
  expect(why('etcd2')).toContain('Move leader');
  expect(why('etcd3', 'etcd3')).toBeNull();
  expect(why('etcd3', 'etcd1', 'etcd3')).toContain('quorum');
});
