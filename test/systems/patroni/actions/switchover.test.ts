import { expect, test } from 'vitest';
import type { MemberAccess } from '../../../../source/model/access.ts';
import {
  requestPatroniFailover,
  requestPatroniSwitchover,
  switchOverWithRetry,
} from '../../../../source/systems/patroni/actions/switchover.ts';
import { fakePatroni } from '../../../actions/fake-patroni.ts';
import { startHttp } from '../../../drills/fake-etcd.ts';
import { threeMembersOf } from '../../../drills/signals.ts';
import { expectWithinMs } from '../../../helpers/time-limits.ts';
import { accessTo, closedPort } from '../../fake-server.ts';

type PatroniReply = { readonly status: number; readonly text: string };

const firstMember = (): string => 'pg-one';

/** Fakes three Patroni members with the first as leader. Every POST gets `answer` as its response. */
async function cluster(answer: PatroniReply, { sync = true, leader = firstMember, requests = [] as unknown[] } = {}) {
  const access: MemberAccess[] = [];
  const names = ['pg-one', 'pg-two', 'pg-three'];
  for (const [index, member] of threeMembersOf('patroni').entries()) {
    const { port } = await startHttp((path, body, _response, { headers, method }) => {
      const role = leader() === names[index] ? 'primary' : 'replica';
      if (path === '/patroni') {
        return { body: { state: 'running', role, patroni: { name: names[index], scope: 'x', version: '4.0.7' } } };
      }
      if (path === '/cluster') return { body: { members: names.map((name) => ({ name, role: roleOf(name) })) } };
      requests.push({ member: member.name, path: `${method} ${path}`, body, authorization: headers.authorization });
      return { status: answer.status, body: answer.text };
    });
    const roleOf = (name: string) =>
      name === leader() ? 'leader' : sync && name === 'pg-three' ? 'sync_standby' : 'replica';
    const credentials = { username: 'me', password: 'a secret' };
    access.push({ ...accessTo(port, 'patroni'), member: { ...member, aliases: [names[index] ?? ''] }, credentials });
  }
  return { access, requests };
}

const success = { status: 200, text: 'Successfully switched over to "pg-three"' };

test("asks the leader to switch over to the sync standby, using Patroni's member names", async () => {
  const { access, requests } = await cluster(success);
  expect(await requestPatroniSwitchover({ access, leader: 'patroni1', candidate: null })).toBe(success.text);
  expect(requests).toEqual([
    {
      member: 'patroni1',
      path: 'POST /switchover',
      body: { leader: 'pg-one', candidate: 'pg-three' },
      authorization: `Basic ${btoa('me:a secret')}`,
    },
  ]);
});

test('lets Patroni choose the candidate if there is no sync standby', async () => {
  const { access, requests } = await cluster(success, { sync: false });
  await requestPatroniSwitchover({ access, leader: 'patroni1', candidate: null });
  expect(requests).toMatchObject([{ body: { leader: 'pg-one' } }]);
  expect(requests).not.toMatchObject([{ body: { candidate: expect.anything() } }]);
});

test("a refusal includes Patroni's message but not the password", async () => {
  const { access } = await cluster({ status: 412, text: 'candidate name does not match with sync_standby' });
  const refused = requestPatroniSwitchover({ access, leader: 'patroni1', candidate: 'patroni2' });
  await expect(refused).rejects.toMatchObject({
    kind: 'rejected',
    message: expect.stringMatching(/^patroni1 .*HTTP 412, candidate name does not match with sync_standby$/),
  });
  await expect(refused).rejects.not.toThrow(/secret/);
});

test('keeps polling after "status unknown" and succeeds when a new leader appears', async () => {
  const unknown = { status: 503, text: 'Switchover status unknown' };
  let polls = 0;
  const leader = () => (requests.length > 0 && ++polls > 4 ? 'pg-two' : 'pg-one');
  const requests: unknown[] = [];
  const { access } = await cluster(unknown, { leader, requests });
  expect(await requestPatroniSwitchover({ access, leader: 'patroni1', candidate: 'patroni2' })).toBe(unknown.text);
  expect(requests).toHaveLength(1);
});

/** Fakes a cluster whose leader does not answer, and is replaced only at the second poll after "status unknown". */
async function clusterWithSilentLeader(leaderRole: string) {
  let hasRequest = false;
  let polls = 0;
  const leader = () => (polls < 2 ? 'patroni1' : 'patroni2');
  const { access } = await fakePatroni({
    onGet(name, path) {
      if (name === 'patroni1') return null;
      if (path === '/patroni') return { state: 'running', role: 'replica', patroni: { name, version: '4.0.7' } };
      if (hasRequest) polls += 1;
      return { members: [{ name: leader(), role: leaderRole }] };
    },
    onChange() {
      hasRequest = true;
      return { status: 503, body: 'status unknown' };
    },
  });
  return { access, leader };
}

test.each([
  ['switchover', 'leader', requestPatroniSwitchover],
  ['switchover', 'standby_leader', requestPatroniSwitchover],
  ['failover', 'leader', requestPatroniFailover],
])('after "status unknown", a %s succeeds only once a silent %s is replaced', async (_, role, request) => {
  const { access, leader } = await clusterWithSilentLeader(role);
  await request({ access, leader: 'patroni1', candidate: 'patroni2' });
  expect(leader()).toBe('patroni2');
});

test('does not keep polling after a failed switchover', async () => {
  const { access } = await cluster({ status: 503, text: 'Switchover failed' });
  const startedAt = performance.now();
  await expect(requestPatroniSwitchover({ access, leader: 'patroni1', candidate: null })).rejects.toThrow(
    /Switchover failed/,
  );
  expectWithinMs(performance.now() - startedAt, 2_000);
});

test('retries a switchover that Patroni abandoned, but not one that it refused', async () => {
  const messages: string[] = [];
  const failed = await cluster({ status: 503, text: 'Switchover failed' });
  const request = { leader: 'patroni1', candidate: 'patroni2' };
  const tried = switchOverWithRetry({ ...request, access: failed.access }, (text) => messages.push(text));
  await expect(tried).rejects.toThrow(/Switchover failed/);
  expect(failed.requests).toHaveLength(2);
  expect(messages).toHaveLength(1);
  const refused = await cluster({ status: 412, text: 'no' });
  await expect(switchOverWithRetry({ ...request, access: refused.access }, () => {})).rejects.toThrow(/412/);
  expect(refused.requests).toHaveLength(1);
});

test('a failover request names only the candidate and goes to any responsive member', async () => {
  const { access, requests } = await cluster(success);
  const [first, ...others] = access;
  if (first === undefined) throw new Error('no members');
  const dead = { ...first, endpoint: { via: 'published', host: '127.0.0.1', port: await closedPort() } } as const;
  await requestPatroniFailover({ access: [dead, ...others], candidate: 'patroni2' });
  expect(requests).toMatchObject([{ member: 'patroni2', path: 'POST /failover', body: { candidate: 'pg-two' } }]);
});

test('fails as unreachable if no member answers', async () => {
  const endpoint = { via: 'published', host: '127.0.0.1', port: await closedPort() } as const;
  const access = threeMembersOf('patroni').map((member) => ({ ...accessTo(1, 'patroni'), member, endpoint }));
  await expect(requestPatroniSwitchover({ access, leader: 'patroni1', candidate: null })).rejects.toMatchObject({
    code: 'unreachable.no-member',
  });
});
