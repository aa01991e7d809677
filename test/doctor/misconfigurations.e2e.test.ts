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

async function sendCommands(name: string, ...commands: readonly RedisCommand[]): Promise<void> {
  const session = openRedisSession(accessOf(name), 5_000);
  await session.send(...commands).finally(() => session.close());
}

/** Changes a setting of a Redis server or Sentinel and restores it after the test. */
async function changeSetting(
  name: string,
  commands: readonly RedisCommand[],
  restoreCommands: readonly RedisCommand[],
): Promise<void> {
  onTestFinished(() => sendCommands(name, ...restoreCommands), 30_000);
  await sendCommands(name, ...commands);
}

const patch = (body: object) =>
  sendPatroniChange(patroniAccessList(access)[0], { method: 'PATCH', path: '/config', body }, 5_000);

const waitForPendingRestart = (isPending: boolean) =>
  expect
    .poll(async () => (await listPatroniMembers()).some((member) => member.pending_restart === true), {
      timeout: 30_000,
      interval: 250,
    })
    .toBe(isPending);

test('bad Patroni settings on a running cluster are found, and the findings disappear when the settings are restored', async () => {
  // Read the current value, because an interrupted run may have left a different one.
  const connections = await eventually(
    async () => (await status()).report.patroni?.members[0]?.postgres?.maxConnections ?? null,
    30_000,
  );
  const unset = { pause: null, retry_timeout: 7, synchronous_mode: true };
  const postgresql = { use_pg_rewind: true, parameters: { max_connections: connections, synchronous_commit: null } };
  onTestFinished(async () => {
    await patch({ ...unset, postgresql });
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

  await patch({ ...unset, postgresql });
  await waitForPendingRestart(false);
  await examineUntil(project, ({ diagnosis }) =>
    expect(diagnosis.findings.filter(({ check }) => check.startsWith('patroni.'))).toEqual([]),
  );
});

test('bad Redis and Sentinel settings on a running cluster are found', async () => {
  const masters = await eventually(async () => {
    const { redis } = (await status()).report;
    return redis?.master == null ? null : redis;
  }, 30_000);
  const [replica = '', other = ''] = masters.members.map(({ name }) => name).filter((name) => name !== masters.master);
  const { password } = accessOf(replica).credentials;
  const master = masters.masterName ?? '';
  await changeSetting(
    replica,
    [
      ['config', 'set', 'masterauth', ''],
      ['config', 'set', 'replica-read-only', 'no'],
      ['config', 'set', 'maxmemory-policy', 'allkeys-lru'],
      ['config', 'set', 'replica-priority', '0'],
    ],
    [
      ['config', 'set', 'masterauth', password ?? ''],
      ['config', 'set', 'replica-read-only', 'yes'],
      ['config', 'set', 'maxmemory-policy', 'noeviction'],
      ['config', 'set', 'replica-priority', '100'],
    ],
  );
  await changeSetting(
    other,
    [['config', 'set', 'replica-priority', '0']],
    [['config', 'set', 'replica-priority', '100']],
  );
  await changeSetting(
    'sentinel2',
    [['sentinel', 'set', master, 'quorum', '5', 'down-after-milliseconds', '70000']],
    [['sentinel', 'set', master, 'quorum', '2', 'down-after-milliseconds', '2000']],
  );

  await examineUntil(project, ({ found }) => {
    expect(['masterauth', 'replica-writable', 'eviction'].flatMap((id) => found(`redis.${id}`))).toEqual([
      expect.stringMatching(`^${replica}: .*masterauth`),
      expect.stringMatching(`^${replica}: .*accepts writes`),
      expect.stringMatching(`^${replica}: .*allkeys-lru`),
    ]);
    expect(found('sentinel.quorum')).toEqual([expect.stringMatching(`${master} .*5 of 3 on sentinel2:`)]);
    const others = ['redis.no-candidate', 'sentinel.timings', 'sentinel.settings-differ'];
    expect(others.map((id) => found(id).length)).toEqual([1, 2, 2]);
  });
});
