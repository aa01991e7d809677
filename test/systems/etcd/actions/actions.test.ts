import { expect, test } from 'vitest';
import type { MemberAccess } from '../../../../source/model/access.ts';
import type { Action } from '../../../../source/systems/contract/actions/types.ts';
import { etcdActions } from '../../../../source/systems/etcd/actions/actions.ts';
import { clusterTarget, fakeActionDependencies } from '../../../actions/fake-dependencies.ts';
import { startHttp } from '../../../drills/fake-etcd.ts';
import { threeMembersOf } from '../../../drills/signals.ts';
import { etcdId, healthySnapshot, withChanges, withMemberStatus } from '../../../helpers/snapshots.ts';
import { accessTo } from '../../fake-server.ts';

const named = (id: string): Action => {
  const found = etcdActions.find((action) => action.id === id);
  if (found === undefined) throw new Error(`no ${id}`);
  return found;
};

/** Starts three fake member gateways that record their requests. */
async function gateways(answer: (path: string) => object | undefined) {
  const requests: string[] = [];
  const access: MemberAccess[] = [];
  for (const member of threeMembersOf('etcd')) {
    const { port } = await startHttp((path, body) => {
      requests.push(`${member.name} ${path} ${JSON.stringify(body)}`);
      const reply = answer(path) ?? {};
      return { status: 'error' in reply ? 400 : 200, body: reply };
    });
    access.push({ ...accessTo(port, 'etcd'), member });
  }
  return { access, requests };
}

test('members that are listed by address are defragmented too, the leader last', async () => {
  const { access, requests } = await gateways(() => undefined);
  const snapshot = healthySnapshot();
  const etcd = snapshot.etcd?.map((member) => ({ ...member, container: '' })) ?? null;
  const fake = fakeActionDependencies({ ...snapshot, containers: [], etcd }, { access });
  await named('etcd.defragment').run(fake.runContext([clusterTarget('etcd')]));
  expect(requests.map((request) => request.split(' ')[0])).toEqual(['etcd1', 'etcd3', 'etcd2']);
});

test('defragment runs on one member at a time, the leader last, and reports the space freed', async () => {
  const smaller = () =>
    withChanges(
      healthySnapshot(),
      withMemberStatus('etcd', 'etcd1', ({ dbBytes }) => ({ dbBytes: dbBytes / 2 })),
    );
  const { access, requests } = await gateways(() => {
    fake.change(smaller());
    return undefined;
  });
  const fake = fakeActionDependencies(healthySnapshot(), { access });
  const given = fake.runContext([clusterTarget('etcd')]);
  const { commands } = await named('etcd.defragment').preview(given);
  const before = given.stackState.report.etcd?.members[0]?.dbBytes ?? 0;
  const result = await named('etcd.defragment').run(given);
  expect(requests).toEqual(['etcd1', 'etcd3', 'etcd2'].map((name) => `${name} /v3/maintenance/defragment {}`));
  expect(commands).toEqual(
    ['etcd1', 'etcd3', 'etcd2'].map((name) => `POST /v3/maintenance/defragment {}   # on ${name}`),
  );
  expect(result).toMatch(/^etcd1, etcd3 and etcd2 .* [\d.]+M freed$/);
  expect(before).toBeGreaterThan(0);
});

test('free-space compacts to the current revision and defragments each member while the NOSPACE alarm is still active', async () => {
  const full = withChanges(
    healthySnapshot(),
    ...['etcd1', 'etcd2', 'etcd3'].map((name) =>
      withMemberStatus('etcd', name, () => ({ alarms: [{ memberId: etcdId('etcd2'), alarm: 'NOSPACE' }] })),
    ),
  );
  const { access, requests } = await gateways((path) => {
    fake.change(path === '/v3/maintenance/alarm' ? healthySnapshot() : full);
    return path === '/v3/maintenance/status' ? { header: { revision: '4711' } } : {};
  });
  const fake = fakeActionDependencies(full, { access });
  expect(await named('etcd.free-space').run(fake.runContext([clusterTarget('etcd')]))).toMatch(/freed$/);
  expect(requests.map((line) => line.split(' ').slice(0, 2).join(' '))).toEqual([
    'etcd1 /v3/maintenance/status',
    'etcd1 /v3/kv/compaction',
    ...['etcd1', 'etcd3', 'etcd2'].map((name) => `${name} /v3/maintenance/defragment`),
    'etcd1 /v3/maintenance/alarm',
  ]);
  expect(requests[1]).toContain('{"revision":"4711","physical":true}');
});

test('an alarm is disarmed through one member, using the full-precision member id', async () => {
  const alarmed = withChanges(
    healthySnapshot(),
    ...['etcd1', 'etcd2', 'etcd3'].map((name) =>
      withMemberStatus('etcd', name, () => ({ alarms: [{ memberId: etcdId('etcd2'), alarm: 'NOSPACE' }] })),
    ),
  );
  const { access, requests } = await gateways(() => {
    fake.change(healthySnapshot());
    return undefined;
  });
  const fake = fakeActionDependencies(alarmed, { access });
  const given = fake.runContext([clusterTarget('etcd')]);
  expect((await named('etcd.disarm').preview(given)).effects[1]).toMatch(/NOSPACE/);
  expect(await named('etcd.disarm').run(given)).toContain('cleared');
  const memberID = BigInt(`0x${etcdId('etcd2')}`).toString();
  const body = JSON.stringify({ action: 'DEACTIVATE', memberID, alarm: 'NOSPACE' });
  expect(requests).toEqual([`etcd1 /v3/maintenance/alarm ${body}`]);
});

test('free-space continues after a refused compaction only if the revision is already compacted', async () => {
  let error = 'etcdserver: mvcc: required revision has been compacted';
  const { access, requests } = await gateways((path) => (path === '/v3/kv/compaction' ? { error } : {}));
  const context = fakeActionDependencies(healthySnapshot(), { access }).runContext([clusterTarget('etcd')]);
  await named('etcd.free-space').run(context);
  expect(requests.filter((line) => line.includes('defragment'))).toHaveLength(3);

  error = 'etcdserver: permission denied';
  await expect(named('etcd.free-space').run(context)).rejects.toThrow('permission denied');
});
