import type { IMemberListResponse, IStatusResponse } from 'etcd3';
import { expect, onTestFinished, test } from 'vitest';
import { recordOrEmpty } from '../../../../source/base/fields.ts';
import { openEtcdProbe } from '../../../../source/systems/etcd/probes/probe.ts';
import { parseEtcdMemberList, parseEtcdStatus } from '../../../../source/systems/etcd/probes/responses.ts';
import { startHttp } from '../../../drills/fake-etcd.ts';
import { errorWithCode } from '../../../helpers/code-matchers.ts';
import { accessTo, startServer } from '../../fake-server.ts';
import { fixture } from '../../fixture.ts';

type EtcdFixture = { readonly status: IStatusResponse; readonly members: IMemberListResponse };
const read = (situation: string) => fixture<EtcdFixture>('etcd', situation);
const credentials = { username: 'root', password: 'x' };
const hex = (decimal: string) => BigInt(decimal).toString(16);

test('a leader reports itself as leader, with ids in hex as etcdctl prints them', () => {
  const { status } = read('healthy-leader');
  const parsed = parseEtcdStatus(status);
  expect(parsed.memberId).toMatch(/^[0-9a-f]{15,16}$/);
  expect(parsed.leaderId).toBe(parsed.memberId);
  expect(parsed).toMatchObject({ version: '3.5.16', learner: false, alarms: [], roster: null });
  expect(parsed.term).toBe(Number(status.raftTerm));
  expect(parsed.raftIndex).toBe(Number(status.raftIndex));
  expect(parsed.appliedIndex).toBe(Number(status.raftAppliedIndex));
  expect(parsed.dbBytes).toBeGreaterThan(10_000);
  expect(parsed.dbInUseBytes).toBeGreaterThan(10_000);
});

test('a follower names its leader', () => {
  const parsed = parseEtcdStatus(read('healthy-follower').status);
  expect(parsed.leaderId).not.toBe(parsed.memberId);
  expect(parsed.leaderId).toBe(parseEtcdStatus(read('healthy-leader').status).memberId);
});

test('the member list holds ids, names and addresses', () => {
  const { status, members } = read('healthy-leader');
  const peers = parseEtcdMemberList(members);
  expect(peers.map((peer) => peer.name).sort()).toEqual(['etcd1', 'etcd2', 'etcd3']);
  expect(peers.map((peer) => peer.memberId)).toContain(parseEtcdStatus(status).memberId);
  expect(peers[0]?.clientUrls[0]).toMatch(/^http:\/\/172\.28\.1\.\d:2379$/);
  expect(peers[0]?.peerUrls[0]).toMatch(/:2380$/);
});

test('a status without a leader, as after a quorum loss, is still valid', () => {
  const parsed = parseEtcdStatus(read('no-leader').status);
  expect(parsed.leaderId).toBeNull();
  expect(parsed.raftIndex).toBeGreaterThan(0);
});

test('an alarm comes with the member that raised it', () => {
  const { status, members } = read('nospace-alarm');
  const parsed = parseEtcdStatus(status);
  expect(parsed.alarms).toEqual([{ memberId: parsed.memberId, alarm: 'NOSPACE' }]);
  expect(parseEtcdMemberList(members).some((peer) => peer.learner)).toBe(true);
});

test.each([
  ['alarm:CORRUPT ', '0', 'CORRUPT'],
  ['memberID:255  alarm:NOSPACE', 'ff', 'NOSPACE'],
  ['memberID: 255 alarm: NOSPACE', 'ff', 'NOSPACE'],
])('the alarm "%s" is parsed despite protobuf\'s omitted ids and variable spacing', (text, memberId, alarm) => {
  const status = { ...read('healthy-leader').status, errors: ['etcdserver: no leader', text] };
  expect(parseEtcdStatus(status).alarms).toEqual([{ memberId, alarm }]);
});

test('a learner is identified, and also reports the alarm of another member', () => {
  const { status } = read('learner');
  const parsed = parseEtcdStatus(status);
  expect(parsed.learner).toBe(true);
  expect(parsed.alarms).toEqual([
    { memberId: parseEtcdStatus(read('nospace-alarm').status).memberId, alarm: 'NOSPACE' },
  ]);
  expect(parsed.alarms[0]?.memberId).not.toBe(parsed.memberId);
});

test('ids above 2^53 keep all their digits', () => {
  const { status } = read('healthy-leader');
  const header = { ...status.header, member_id: '18446744073709551615' };
  expect(parseEtcdStatus({ ...status, header }).memberId).toBe('ffffffffffffffff');
  expect(parseEtcdStatus({ ...status, leader: '9007199254740993' }).leaderId).toBe(hex('9007199254740993'));
});

test('fields that etcd before 3.4 omits are null', () => {
  const parsed = parseEtcdStatus({ ...read('healthy-leader').status, raftAppliedIndex: '0', dbSizeInUse: '0' });
  expect(parsed.appliedIndex).toBeNull();
  expect(parsed.dbInUseBytes).toBeNull();
});

test('a status without a member id is rejected as unreadable', () => {
  const status = { ...read('healthy-leader').status, header: null } as unknown as IStatusResponse;
  expect(() => parseEtcdStatus(status, 'etcd1')).toThrow(
    expect.objectContaining(errorWithCode('garbage', 'etcd1', 'member ID')),
  );
});

test.each([
  ['without a JSON gateway', '404 Not Found', '404 page not found'],
  ['if the user may not read the status', '403 Forbidden', '{"message":"etcdserver: permission denied"}'],
])('%s, the probe immediately falls back to gRPC on the same port', async (_, status, body) => {
  const requestLines: string[] = [];
  const server = await startServer((socket) => {
    socket.once('data', (data) => {
      const first = data.toString('latin1').split('\r\n')[0] ?? '';
      requestLines.push(first);
      if (first.startsWith('POST')) socket.end(`HTTP/1.1 ${status}\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
      else socket.destroy();
    });
  });
  const probe = openEtcdProbe(accessTo(server.port, 'etcd', { credentials }), 1000);
  await expect(probe.query()).rejects.toMatchObject({ kind: 'closed' });
  await expect(probe.query()).rejects.toMatchObject({ kind: 'closed' });
  expect(requestLines[0]).toBe('POST /v3/maintenance/status HTTP/1.1');
  expect(requestLines.filter((line) => line.startsWith('POST'))).toHaveLength(1);
  expect(requestLines.some((line) => line.startsWith('PRI * HTTP/2'))).toBe(true);
  probe.close();
});

/** Polls a member whose status is that of the fixture, and whose logins fail with this error. */
async function pollWithLogin(situation: string, error: string) {
  const { status, members } = read(situation);
  const { port } = await startHttp((path) => {
    if (path === '/v3/auth/authenticate') return { status: 400, body: { error } };
    return { body: path === '/v3/maintenance/status' ? status : members };
  });
  const probe = openEtcdProbe(accessTo(port, 'etcd', { credentials }), 10_000);
  onTestFinished(() => probe.close());
  return probe.query();
}

test.each(['no-leader', 'healthy-follower'])('a member that cannot check a login is still read: %s', async (name) => {
  expect((await pollWithLogin(name, 'etcdserver: request timed out')).roster?.length).toBeGreaterThan(2);
});

test('a wrong password is reported, although the status needs none', async () => {
  const poll = pollWithLogin('healthy-leader', 'etcdserver: authentication failed, invalid user ID or password');
  await expect(poll).rejects.toMatchObject({ kind: 'unauthorized' });
});

/** Imitates etcd 3.5.30, whose status and member list need a token, and which gives one only while it has a leader. */
async function startEtcdWithLogin(password = credentials.password) {
  const { status, members } = read('healthy-leader');
  const state = { token: 'first', leader: hex(status.leader) };
  const { port, requests } = await startHttp((path, body, _response, { headers: { authorization } }) => {
    if (path === '/debug/vars') return { body: { 'raft.status': { id: 'ab', lead: state.leader, term: 7 } } };
    if (!path.startsWith('/v3/')) return { body: {} };
    if (path === '/v3/auth/authenticate') {
      if (state.leader === '0') return null;
      const isAccepted = recordOrEmpty(body).password === password;
      return isAccepted
        ? { body: { token: state.token } }
        : { status: 400, body: { message: 'authentication failed' } };
    }
    if (authorization === undefined) return { status: 400, body: { message: 'etcdserver: user name is empty' } };
    if (authorization !== state.token) return { status: 401, body: { message: 'etcdserver: invalid auth token' } };
    return { body: path === '/v3/maintenance/status' ? status : members };
  });
  const probe = openEtcdProbe(accessTo(port, 'etcd', { credentials }), 10_000);
  onTestFinished(() => probe.close());
  return { state, probe, countLogins: () => requests.filter(({ path }) => path.endsWith('/authenticate')).length };
}

test('a status that needs a login gets one, and another only when its token is rejected', async () => {
  const { state, probe, countLogins } = await startEtcdWithLogin();
  expect((await probe.query()).roster).toHaveLength(3);
  await probe.query();
  expect(countLogins()).toBe(1);

  state.token = 'second';
  expect((await probe.query()).roster).toHaveLength(3);
  expect(countLogins()).toBe(2);
});

test('without a quorum for that login, the published status is read until there is a leader', async () => {
  const { state, probe, countLogins } = await startEtcdWithLogin();
  state.leader = '0';
  expect(await probe.query()).toMatchObject({ memberId: 'ab', leaderId: null, term: 7, roster: null });
  expect(countLogins()).toBe(0);

  state.leader = 'ab';
  expect((await probe.query()).roster).toHaveLength(3);
});

test('the published status does not hide a wrong password', async () => {
  const { probe } = await startEtcdWithLogin('another');
  await expect(probe.query()).rejects.toMatchObject({ kind: 'unauthorized' });
});

test('the members of a cluster share one login, which a thorough poll repeats', async () => {
  const { status, members } = read('healthy-leader');
  const paths: string[] = [];
  const count = (ending: string): number => paths.filter((path) => path.endsWith(ending)).length;
  const bothListed = Promise.withResolvers<void>();
  const { port } = await startHttp((path, _body, response) => {
    paths.push(path);
    // A probe asks for the list and the login together, so the login lasts until both probes want it.
    if (count('/list') === 2) bothListed.resolve();
    if (path !== '/v3/auth/authenticate') return { body: path === '/v3/maintenance/status' ? status : members };
    void bothListed.promise.then(() => response.end('{ "token": "token" }'));
    return null;
  });
  const probes = [1, 2].map(() => openEtcdProbe(accessTo(port, 'etcd', { credentials }), 10_000));
  for (const probe of probes) onTestFinished(() => probe.close());

  await Promise.all(probes.map((probe) => probe.query()));
  await probes[0]?.query();
  expect(count('/authenticate')).toBe(1);
  await probes[0]?.query({ isThorough: true });
  expect(count('/authenticate')).toBe(2);
});
