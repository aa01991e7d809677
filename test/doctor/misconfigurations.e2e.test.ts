import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { MemberAccess } from '../../source/model/access.ts';
import { connectPlatform } from '../../source/platform/connect.ts';
import { discoverTopology } from '../../source/systems/find/discovery.ts';
import { patroniAccessList, sendPatroniChange } from '../../source/systems/patroni/actions/rest.ts';
import type { RedisCommand } from '../../source/systems/redis/probes/client.ts';
import { openRedisSession } from '../../source/systems/redis/probes/session.ts';
import { listPatroniMembers } from '../helpers/patroni-cluster.ts';
import { ensureStack, eventually, project, status, waitUntilHealthy } from '../helpers/stack.ts';
import { examineUntil } from './examine.ts';

const requestTimeoutMs = 5_000;
/** How long the members may take to apply and report a change. */
const settleMs = 30_000;

let access: readonly MemberAccess[];

beforeAll(async () => {
  await ensureStack();
  const engine = await connectPlatform({ host: null, env: process.env });
  access = (await discoverTopology(engine, await engine.list(), { project })).access;
  engine.close();
});

const accessOf = (name: string): MemberAccess => {
  const found = access.find(({ member }) => member.name === name);
  if (found === undefined) throw new Error(`member ${name} was not discovered`);
  return found;
};

async function sendCommand(name: string, command: RedisCommand): Promise<void> {
  const session = openRedisSession(accessOf(name), requestTimeoutMs);
  await session.send(command).finally(() => session.close());
}

/** Changes a setting of a Redis server or Sentinel, and restores it after the test. The value follows `command`. */
async function changeSetting(
  name: string,
  command: RedisCommand,
  { from, to }: { from: string; to: string },
): Promise<void> {
  onTestFinished(() => sendCommand(name, [...command, from]), settleMs);
  await sendCommand(name, [...command, to]);
}

const patch = (body: object) =>
  sendPatroniChange(patroniAccessList(access)[0], { method: 'PATCH', path: '/config', body }, requestTimeoutMs);

const waitForPendingRestart = (isPending: boolean) =>
  expect
    .poll(async () => (await listPatroniMembers()).some((member) => member.pending_restart === true), {
      timeout: settleMs,
      interval: 250,
    })
    .toBe(isPending);

test('bad Patroni settings on a running cluster are found, and the findings disappear when the settings are restored', async () => {
  // Read the current value, because an interrupted run may have left a different one.
  const connections = await eventually(
    async () => (await status()).report.patroni?.members[0]?.postgres?.maxConnections ?? null,
    settleMs,
  );
  const original = {
    pause: null,
    retry_timeout: 7,
    synchronous_mode: true,
    postgresql: { use_pg_rewind: true, parameters: { max_connections: connections, synchronous_commit: null } },
  };
  onTestFinished(async () => {
    await patch(original);
    // Wait until a synchronous standby has been chosen again.
    await waitUntilHealthy();
  }, 120_000);
  await patch({
    retry_timeout: 10,
    postgresql: { use_pg_rewind: false, parameters: { max_connections: connections + 1, synchronous_commit: 'off' } },
  });
  const changedSetting = new RegExp(`: max_connections ${connections} → ${connections + 1}$`);
  await waitForPendingRestart(true);
  await examineUntil(project, ({ found, diagnosis }) => {
    expect(found('patroni.pending-restart')).toContainEqual(expect.stringMatching(changedSetting));
    expect(diagnosis.findings.map(({ check }) => check)).toEqual(
      expect.arrayContaining(['patroni.ttl-rule', 'patroni.rewind', 'patroni.synchronous-commit']),
    );
  });

  await patch({ pause: true, synchronous_mode: false });
  await examineUntil(project, ({ found }) => {
    expect(found('patroni.async')).toContainEqual(expect.stringMatching(/1\.0M .*maximum_lag_on_failover/));
    expect(found('patroni.paused')).not.toEqual([]);
  });

  await patch(original);
  await waitForPendingRestart(false);
  await examineUntil(project, ({ diagnosis }) =>
    expect(diagnosis.findings.filter(({ check }) => check.startsWith('patroni.'))).toEqual([]),
  );
});

test('bad Redis and Sentinel settings on a running cluster are found', async () => {
  const redis = await eventually(async () => {
    const { report } = await status();
    return report.redis?.master == null ? null : report.redis;
  }, settleMs);
  const [replica = '', otherReplica = ''] = redis.members
    .map(({ name }) => name)
    .filter((name) => name !== redis.master);
  const password = accessOf(replica).credentials.password ?? '';
  const master = redis.masterName ?? '';

  await changeSetting(replica, ['config', 'set', 'masterauth'], { from: password, to: '' });
  await changeSetting(replica, ['config', 'set', 'replica-read-only'], { from: 'yes', to: 'no' });
  await changeSetting(replica, ['config', 'set', 'maxmemory-policy'], { from: 'noeviction', to: 'allkeys-lru' });
  for (const name of [replica, otherReplica])
    await changeSetting(name, ['config', 'set', 'replica-priority'], { from: '100', to: '0' });
  await changeSetting('sentinel2', ['sentinel', 'set', master, 'quorum'], { from: '2', to: '5' });
  await changeSetting('sentinel2', ['sentinel', 'set', master, 'down-after-milliseconds'], {
    from: '2000',
    to: '70000',
  });

  await examineUntil(project, ({ found }) => {
    expect(found('redis.masterauth')).toEqual([expect.stringMatching(`^${replica}: .*masterauth`)]);
    expect(found('redis.replica-writable')).toEqual([expect.stringMatching(`^${replica}: .*accepts writes`)]);
    expect(found('redis.eviction')).toEqual([expect.stringMatching(`^${replica}: .*allkeys-lru`)]);
    expect(found('redis.no-candidate')).toHaveLength(1);
    expect(found('sentinel.quorum')).toEqual([expect.stringMatching(`${master} .*5 of 3 on sentinel2:`)]);
    expect(found('sentinel.timings')).toHaveLength(2);
    expect(found('sentinel.settings-differ')).toHaveLength(2);
  });
});
