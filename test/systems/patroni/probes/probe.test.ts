import { expect, onTestFinished, test, vi } from 'vitest';
import {
  findPatroniNameInCluster,
  openPatroniProbe,
  parsePatroniCluster,
  parsePatroniHistory,
  parsePatroniStatus,
} from '../../../../source/systems/patroni/probes/probe.ts';
import { parsePatroniSettings } from '../../../../source/systems/patroni/probes/settings.ts';
import { accessTo, startServer } from '../../fake-server.ts';
import { fixture } from '../../fixture.ts';

type RecordedResponse = { readonly status: number; readonly body: Record<string, unknown> };
type RecordedResponses = {
  readonly own: RecordedResponse;
  readonly cluster: RecordedResponse;
  readonly history: RecordedResponse;
};
const read = (situation: string) => fixture<RecordedResponses>('patroni', situation);

test("parses a leader as a primary with replication streams, including the sync standby's", () => {
  const status = parsePatroniStatus(read('healthy-leader').own.body);
  expect(status).toMatchObject({ scope: 'paws', version: '4.0.7', role: 'primary', state: 'running', timeline: 1 });
  expect(status.streams.map((stream) => stream.syncState).sort()).toEqual(['async', 'sync']);
  expect(status.receivedLsn).toBeGreaterThan(1e6);
  expect(status.replayedLsn).toBe(status.receivedLsn);
  expect(status.dcsLastSeen).toBeGreaterThan(Date.UTC(2020));
  expect(status).toMatchObject({
    paused: false,
    clusterUnlocked: false,
    failsafe: false,
    pendingRestart: false,
    tags: {},
  });
});

test('parses a replica as streaming, and flags only the sync standby as synchronous', () => {
  const replica = parsePatroniStatus(read('healthy-replica').own.body);
  expect(replica).toMatchObject({ role: 'replica', replicationState: 'streaming', syncStandby: false, streams: [] });
  expect(parsePatroniStatus(read('sync-standby').own.body)).toMatchObject({ role: 'replica', syncStandby: true });
});

test('the cluster view has one leader and reports lag only for replicas', () => {
  const cluster = parsePatroniCluster(read('healthy-leader').cluster.body);
  const roles = cluster?.members.map((member) => member.role).sort();
  expect(roles).toEqual(['leader', 'replica', 'sync_standby']);
  expect(cluster?.members.find((member) => member.role === 'leader')?.lagBytes).toBeNull();
  expect(cluster?.members.find((member) => member.role === 'replica')?.lagBytes).toBe(0);
  expect(cluster).toMatchObject({ paused: false, scheduledSwitchover: null });
});

test("parses the body of a starting member's 503 response", () => {
  const { own } = read('starting');
  expect(own.status).toBe(503);
  expect(parsePatroniStatus(own.body).state).toBe('starting');
});

test('accepts the role master from Patroni 3', () => {
  const { own, cluster, history } = read('after-source-3x-master');
  expect(parsePatroniStatus(own.body)).toMatchObject({
    role: 'master',
    version: '3.2.0',
    pendingRestart: true,
    tags: { clonefrom: true },
  });
  expect(parsePatroniCluster(cluster.body)?.members.map((member) => member.role)).toEqual(['leader', 'replica']);
  expect(parsePatroniHistory(history.body)).toEqual([
    {
      timeline: 1,
      reason: 'no recovery target specified',
      at: Date.UTC(2024, 4, 12, 20, 18, 44, 317),
      newLeader: 'patroni2',
    },
    {
      timeline: 2,
      reason: 'no recovery target specified',
      at: Date.UTC(2024, 4, 12, 21, 12, 3, 1),
      newLeader: 'patroni1',
    },
    { timeline: 3, reason: 'no recovery target specified', at: null, newLeader: null },
  ]);
});

test('parses maintenance mode and a scheduled switchover', () => {
  const { own, cluster } = read('after-docs-paused');
  expect(parsePatroniStatus(own.body).paused).toBe(true);
  expect(parsePatroniCluster(cluster.body)).toMatchObject({
    paused: true,
    scheduledSwitchover: { at: '2026-11-24T03:00:00+00:00', from: 'patroni3', to: 'patroni1' },
  });
});

test('without a leader, the cluster is unlocked and unknown lag is null', () => {
  const { own, cluster } = read('after-docs-no-leader');
  expect(parsePatroniStatus(own.body)).toMatchObject({
    clusterUnlocked: true,
    failsafe: true,
    timeline: null,
    dcsLastSeen: null,
  });
  const members = parsePatroniCluster(cluster.body)?.members ?? [];
  expect(members.map((member) => member.lagBytes)).toEqual([null, null]);
  expect(members.some((member) => member.role === 'leader')).toBe(false);
});

test.each([null, [], 'ok', { state: 'running' }, { members: [] }])('rejects %j as a Patroni status', (body) => {
  expect(() => parsePatroniStatus(body, 'patroni1')).toThrow(
    expect.objectContaining({ code: 'garbage', message: expect.stringMatching(/^patroni1 /) }),
  );
});

/** Serves like Patroni: HTTP/1.0 without Content-Length, closing each connection. A `null` answer hangs. */
async function serve(answers: (path: string) => RecordedResponse | null) {
  const requests: string[] = [];
  const server = await startServer((socket) => {
    socket.once('data', (request: Buffer) => {
      const path = request.toString().split(' ')[1] ?? '';
      requests.push(path);
      const answer = answers(path);
      if (answer === null) return;
      socket.end(
        `HTTP/1.0 ${answer.status} Whatever\r\nContent-Type: application/json\r\n\r\n${JSON.stringify(answer.body)}`,
      );
    });
  });
  return { server, requests };
}

const routeTo = (answers: RecordedResponses) => (path: string) =>
  path === '/cluster' ? answers.cluster : path === '/history' ? answers.history : answers.own;

test('fetches the history on the first poll and when the timeline changes', async () => {
  const before = read('healthy-leader');
  const own = { status: 200, body: { ...before.own.body, timeline: 2 } };
  let current = before;
  const { server, requests } = await serve((path) => routeTo(current)(path));
  const probe = openPatroniProbe(accessTo(server.port, 'patroni'), 1000);
  const histories = () => requests.filter((path) => path === '/history').length;

  const first = await probe.query();
  expect(first.cluster?.members).toHaveLength(3);
  expect(first.history).toEqual([]);
  await probe.query();
  expect(histories()).toBe(1);
  current = {
    ...before,
    own,
    history: {
      status: 200,
      body: [[1, 25, 'why', '2026-11-23T15:20:58+00:00', 'patroni2']],
    } as unknown as RecordedResponse,
  };
  expect((await probe.query()).history).toMatchObject([{ timeline: 1, newLeader: 'patroni2' }]);
  expect(histories()).toBe(2);
  probe.close();
});

test.each([
  ['a complete history is not', 1, 1],
  ['a history that lacks the last promotion is', 2, 2],
])('%s fetched again', async (_, timeline, count) => {
  const healthy = read('healthy-leader');
  const own = { status: 200, body: { ...healthy.own.body, timeline } };
  const { server, requests } = await serve(routeTo({ ...healthy, own }));
  const probe = openPatroniProbe(accessTo(server.port, 'patroni'), 5_000);
  onTestFinished(() => probe.close());
  await probe.query();

  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 11_000);
  onTestFinished(() => clock.mockRestore());
  await probe.query();
  expect(requests.filter((path) => path === '/history')).toHaveLength(count);
});

test('an unattended screen reads the settings once a minute, and at once when the user is back', async () => {
  const { server, requests } = await serve(routeTo(read('healthy-leader')));
  const probe = openPatroniProbe(accessTo(server.port, 'patroni'), 5_000);
  onTestFinished(() => probe.close());
  await probe.query();

  const start = performance.now();
  const clock = vi.spyOn(performance, 'now');
  onTestFinished(() => clock.mockRestore());
  async function countAfter(seconds: number, isIdle: boolean): Promise<number> {
    clock.mockReturnValue(start + seconds * 1_000);
    await probe.query({ isIdle });
    return requests.filter((path) => path === '/config').length;
  }
  expect([await countAfter(55, true), await countAfter(61, true), await countAfter(72, false)]).toEqual([1, 2, 3]);
});

test('requests missing settings on every poll until the cluster has them, then stops', async () => {
  const answers = read('healthy-leader');
  const set = { status: 200, body: { ttl: 20, synchronous_mode: true } } as unknown as RecordedResponse;
  let config: RecordedResponse = { status: 502, body: null } as unknown as RecordedResponse;
  const { server, requests } = await serve((path) => (path === '/config' ? config : routeTo(answers)(path)));
  const probe = openPatroniProbe(accessTo(server.port, 'patroni'), 1000);
  for (let poll = 0; poll < 2; poll++) expect((await probe.query()).settings).toBeNull();
  config = set;
  for (let poll = 0; poll < 3; poll++) expect((await probe.query()).settings).toMatchObject({ synchronousMode: 'on' });
  expect(requests.filter((path) => path === '/config')).toHaveLength(3);
  expect(requests.filter((path) => path === '/history')).toHaveLength(1);
  probe.close();
});

test("returns the member's own status when /cluster hangs, as it does without a DCS", async () => {
  const answers = read('after-docs-no-leader');
  const { server } = await serve((path) => (path === '/cluster' ? null : routeTo(answers)(path)));
  const probe = openPatroniProbe(accessTo(server.port, 'patroni'), 400);
  const status = await probe.query(); // would reject if the probe timed out
  expect(status).toMatchObject({ name: 'patroni2', clusterUnlocked: true, cluster: null });
  probe.close();
  await expect.poll(server.open).toBe(0);
});

test('when all optional requests hang, answers in time, backs off and leaves no socket open', async () => {
  const answers = read('healthy-replica');
  let hangs = true;
  const { server, requests } = await serve((path) => (hangs && path !== '/health' ? null : routeTo(answers)(path)));
  const probe = openPatroniProbe(accessTo(server.port, 'patroni'), 400);
  expect(await probe.query()).toMatchObject({ role: 'replica', cluster: null, history: null });
  await expect.poll(server.open).toBe(0);

  hangs = false;
  const before = requests.length;
  for (let poll = 0; poll < 3; poll++) expect((await probe.query()).cluster).toBeNull();
  expect(requests.slice(before)).toEqual(['/health', '/health', '/health']);
  probe.close();
});

test('a hanging /history delays only one poll and does not time it out', async () => {
  const answers = read('healthy-leader');
  const { server, requests } = await serve((path) => (path === '/history' ? null : routeTo(answers)(path)));
  const probe = openPatroniProbe(accessTo(server.port, 'patroni'), 1_500);
  expect((await probe.query()).cluster?.members).toHaveLength(3);
  await probe.query();
  await probe.query();
  expect(requests.filter((path) => path === '/history')).toHaveLength(1);
  await expect.poll(server.open).toBe(0);
  probe.close();
});

test("fetches /cluster on every third poll and when the member's status changes", async () => {
  const answers = read('healthy-replica');
  let own = answers.own;
  const { server, requests } = await serve((path) => routeTo({ ...answers, own })(path));
  const probe = openPatroniProbe(accessTo(server.port, 'patroni'), 1000);
  const clusters = () => requests.filter((path) => path === '/cluster').length;
  for (let poll = 0; poll < 5; poll++) expect((await probe.query()).cluster?.members).toHaveLength(3);
  expect(clusters()).toBe(2);
  own = { ...own, body: { ...own.body, role: 'primary' } };
  await probe.query();
  expect(clusters()).toBe(3);
  probe.close();
});

test('rejects an oversized response', async () => {
  const own = { status: 200, body: { junk: 'x'.repeat(2 ** 21) } };
  const { server } = await serve(() => own);
  const probe = openPatroniProbe(accessTo(server.port, 'patroni'), 1000);
  await expect(probe.query()).rejects.toMatchObject({ kind: 'garbage', message: expect.stringContaining('1 MiB') });
  probe.close();
});

test('reports HTTP 401 as unauthorized and an HTML page as garbage', async () => {
  const { server } = await serve(() => ({ status: 401, body: {} }));
  const probe = openPatroniProbe(accessTo(server.port, 'patroni'), 1000);
  await expect(probe.query()).rejects.toMatchObject({ kind: 'unauthorized' });
  probe.close();

  const proxy = await startServer((socket) => {
    socket.once('data', () => socket.end('HTTP/1.1 200 OK\r\nContent-Length: 13\r\n\r\n<html></html>'));
  });
  const other = openPatroniProbe(accessTo(proxy.port, 'patroni'), 1000);
  await expect(other.query()).rejects.toMatchObject({ kind: 'garbage', message: expect.stringContaining('not JSON') });
  other.close();
});

test("fills in Patroni's defaults for missing settings, and returns null for a non-object body", () => {
  expect(parsePatroniSettings({ ttl: 20, synchronous_mode: true })).toEqual({
    synchronousMode: 'on',
    maximumLagBytes: 1_048_576,
    ttlMs: 20_000,
    loopWaitMs: 10_000,
    retryTimeoutMs: 10_000,
    primaryStartTimeoutMs: 300_000,
    failsafe: false,
  });
  const own = { ttl: 30, loop_wait: 2, retry_timeout: 5, primary_start_timeout: 60, failsafe_mode: true };
  expect(parsePatroniSettings({ ...own, synchronous_mode: 'quorum', maximum_lag_on_failover: 5 })).toEqual({
    synchronousMode: 'quorum',
    maximumLagBytes: 5,
    ttlMs: 30_000,
    loopWaitMs: 2_000,
    retryTimeoutMs: 5_000,
    primaryStartTimeoutMs: 60_000,
    failsafe: true,
  });
  expect(parsePatroniSettings({ ttl: 30 })?.synchronousMode).toBe('off');
  expect(parsePatroniSettings({})).toMatchObject({ ttlMs: 30_000, loopWaitMs: 10_000, retryTimeoutMs: 10_000 });
  expect(parsePatroniSettings(null)).toBeNull();
});

test.each([
  ['3.0.2', [10_000, 10_000, 10_000]],
  ['4.0.7', [20_000, 1_000, 9_000]],
] as const)('computes the timings that Patroni %s uses for a ttl of 10 s', (version, timings) => {
  const settings = parsePatroniSettings({ ttl: 10, master_start_timeout: 60, synchronous_mode_strict: 'on' }, version);
  expect([settings?.ttlMs, settings?.loopWaitMs, settings?.retryTimeoutMs]).toEqual(timings);
  expect(settings).toMatchObject({ primaryStartTimeoutMs: 60_000, strict: true });
});

test("takes a member's name from the cluster view if it does not report one, as before 3.2.0", () => {
  const cluster = {
    members: [
      { name: 'pg-0', role: 'leader', state: 'running', host: 'db1', port: 5432 },
      { name: 'pg-1', role: 'replica', state: 'running', host: 'db2', port: 5432 },
    ],
  };
  const member = (name: string) => ({ name, system: 'patroni' as const, container: name, aliases: [name] });
  expect([findPatroniNameInCluster(cluster, member('db2')), findPatroniNameInCluster(cluster, member('pg-0'))]).toEqual(
    ['pg-1', 'pg-0'],
  );
  expect([findPatroniNameInCluster(cluster, member('other')), findPatroniNameInCluster(null, member('db1'))]).toEqual([
    '',
    '',
  ]);
});

test('tells members that report no name apart by their REST API port if they share a host', () => {
  const row = (name: string, port: number) => ({ name, host: 'db', api_url: `http://db:${port}/patroni` });
  const member = { name: 'second', system: 'patroni' as const, container: '', aliases: ['db', 'db:8009'] };
  expect(findPatroniNameInCluster({ members: [row('pg-0', 8008), row('pg-1', 8009)] }, member)).toBe('pg-1');
});
