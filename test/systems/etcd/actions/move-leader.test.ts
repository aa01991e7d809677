import { expect, test } from 'vitest';
import type { MemberAccess } from '../../../../source/model/access.ts';
import { moveEtcdLeader } from '../../../../source/systems/etcd/actions/move-leader.ts';
import { startHttp } from '../../../drills/fake-etcd.ts';
import { threeMembersOf } from '../../../drills/signals.ts';
import { errorWithCode } from '../../../helpers/code-matchers.ts';
import { accessTo } from '../../fake-server.ts';

// These ids are too large for a double to represent exactly.
const ids = ['5507989300309919293', '13527276051533736772', '3905924939070749999'];

/** Starts three members with the second as leader. The third can be a learner. */
async function cluster({ learner = false, refuses = false } = {}) {
  const moves: { member: string; body: unknown }[] = [];
  const access: MemberAccess[] = [];
  for (const [index, member] of threeMembersOf('etcd').entries()) {
    const { port } = await startHttp((path, body) => {
      const header = { member_id: ids[index] };
      const isLearner = learner && index === 2;
      if (path === '/v3/maintenance/status') return { body: { header, leader: ids[1], raftTerm: '3', isLearner } };
      moves.push({ member: member.name, body });
      return refuses ? { status: 500, body: { error: 'etcdserver: request timed out' } } : { body: { header } };
    });
    access.push({ ...accessTo(port, 'etcd'), member });
  }
  return { access, moves };
}

test('the transfer request goes to the leader, with the full-precision target id', async () => {
  const { access, moves } = await cluster();
  expect(await moveEtcdLeader({ access, to: 'etcd3' })).toMatch(/^etcd2 .* etcd3$/);
  expect(moves).toEqual([{ member: 'etcd2', body: { targetID: ids[2] } }]);
});

test('without a target, the first other member is chosen', async () => {
  const { access } = await cluster();
  expect(await moveEtcdLeader({ access, to: null })).toMatch(/^etcd2 .* etcd1$/);
});

test.each(['etcd2', 'etcd3', 'etcd9'])(
  '%s is rejected without a request, because it is the leader, a learner or unknown',
  async (to) => {
    const { access, moves } = await cluster({ learner: true });
    await expect(moveEtcdLeader({ access, to })).rejects.toMatchObject(errorWithCode('rejected.no-candidate', to));
    expect(moves).toEqual([]);
  },
);

test("a rejected transfer includes etcd's own error message", async () => {
  const { access } = await cluster({ refuses: true });
  await expect(moveEtcdLeader({ access, to: null })).rejects.toMatchObject(
    errorWithCode('rejected', 'etcdserver: request timed out'),
  );
});
