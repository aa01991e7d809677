import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { connectEngine } from '../../source/engine/connect.ts';
import type { MemberAccess } from '../../source/engine/types.ts';
import { discoverTopology } from '../../source/systems/find/discovery.ts';
import type { Diagnosis } from '../../source/systems/kit/check.ts';
import { patroniAccessList, sendPatroniChange } from '../../source/systems/patroni/actions/rest.ts';
import type { RedisCommand } from '../../source/systems/redis/probes/client.ts';
import { openRedisSession } from '../../source/systems/redis/probes/session.ts';
import { runCli } from '../helpers/cli.ts';
import { ensureStack, eventually } from '../helpers/stack.ts';
import { injectEtcdProblems, project as misconfigured, startMisconfiguredStack } from './misconfigured-stack.ts';

const project = process.env.PAWS_TEST_PROJECT ?? 'paws';
let access: readonly MemberAccess[];

beforeAll(async () => {
  if (project === 'paws') await ensureStack();
  const engine = await connectEngine({ host: null, env: process.env });
  access = (await discoverTopology(engine, await engine.list(), { project })).access;
  engine.close();
});

const accessOf = (name: string): MemberAccess => {
  const found = access.find(({ member }) => member.name === name);
  if (found === undefined) throw new Error(`member ${name} was not discovered`);
  return found;
};

async function sendCommands(name: string, ...commands: readonly RedisCommand[]): Promise<void> {
  const session = openRedisSession(accessOf(name), 2_000);
  await session.send(...commands).finally(() => session.close());
}

/** Changes a setting of a Redis server or Sentinel and restores it after the test. */
async function changeSetting(
  name: string,
  commands: readonly RedisCommand[],
  restoreCommands: readonly RedisCommand[],
): Promise<void> {
  onTestFinished(() => sendCommands(name, ...restoreCommands), 10_000);
  await sendCommands(name, ...commands);
}

const patch = (body: object) =>
  sendPatroniChange(patroniAccessList(access)[0], { method: 'PATCH', path: '/config', body }, 5_000);

async function examine(of: string): Promise<{ diagnosis: Diagnosis; found: (id: string) => string[]; ms: number }> {
  const { stdout, stderr, ms } = await runCli(['doctor', '--json', '--project', of]);
  if (stdout === '') throw new Error(stderr);
  const diagnosis = JSON.parse(stdout) as Diagnosis;
  const found = (id: string) =>
    diagnosis.findings.filter(({ check }) => check === id).map(({ subject, text }) => `${subject ?? ''}: ${text}`);
  return { diagnosis, found, ms };
}

/** Reruns the doctor until all these checks have findings, because the members' state converges gradually. */
const waitForAllFindings = (of: string, checks: readonly string[]) =>
  eventually(async () => {
    const examined = await examine(of);
    const missing = checks.filter((id) => examined.found(id).length === 0);
    if (missing.length > 0) throw new Error(`not found: ${missing.join(', ')}`);
    return examined;
  }, 30_000);

/** Reruns the doctor until the finding appears, because settings take one Patroni loop to reach PostgreSQL. */
const waitForFindingText = (id: string, text: RegExp) =>
  eventually(async () => {
    const { found, diagnosis } = await examine(project);
    if (found(id).some((message) => text.test(message))) return diagnosis;
    return null;
  }, 15_000);

const connectionsNow = (): Promise<number> =>
  eventually(async () => {
    const { stdout } = await runCli(['status', '--json', '--project', project]);
    const { patroni } = JSON.parse(stdout) as {
      patroni: { members: { postgres: { maxConnections: number | null } }[] };
    };
    return patroni.members[0]?.postgres.maxConnections ?? null;
  }, 15_000);

test('bad Patroni settings on a running cluster are found, and the findings disappear when the settings are restored', async () => {
  // Read the current value, because an interrupted run may have left a different one.
  const connections = await connectionsNow();
  const unset = { pause: null, retry_timeout: 7, synchronous_mode: true };
  const postgresql = { use_pg_rewind: true, parameters: { max_connections: connections, synchronous_commit: null } };
  onTestFinished(async () => {
    await patch({ ...unset, postgresql });
    // Wait until a synchronous standby has been chosen again.
    await runCli(['status', '--wait', '--timeout', '30', '--project', project]);
  }, 40_000);
  await patch({
    retry_timeout: 10,
    postgresql: { use_pg_rewind: false, parameters: { max_connections: connections + 1, synchronous_commit: 'off' } },
  });
  const changedSetting = new RegExp(`: max_connections ${connections} → ${connections + 1}$`);
  await waitForFindingText('patroni.pending-restart', changedSetting);
  await waitForAllFindings(project, ['patroni.ttl-rule', 'patroni.rewind', 'patroni.synchronous-commit']);

  await patch({ pause: true, synchronous_mode: false });
  const second = await waitForFindingText('patroni.async', /1\.0M .*maximum_lag_on_failover/);
  expect(second.findings.map(({ check }) => check)).toContain('patroni.paused');

  await patch({ ...unset, postgresql });
  await eventually(async () => {
    const { diagnosis } = await examine(project);
    return diagnosis.findings.every(({ check }) => !check.startsWith('patroni.')) || null;
  }, 20_000);
});

test('bad Redis and Sentinel settings on a running cluster are found', async () => {
  const masters = await eventually(async () => {
    const { stdout } = await runCli(['status', '--json', '--project', project]);
    const { redis } = JSON.parse(stdout) as {
      redis: { masterName: string; master: string; members: { name: string }[] };
    };
    return redis.master === null ? null : redis;
  }, 10_000);
  const [replica = '', other = ''] = masters.members.map(({ name }) => name).filter((name) => name !== masters.master);
  const { password } = accessOf(replica).credentials;
  const master = masters.masterName;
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

  const currentFindings = async () => {
    const { found } = await examine(project);
    return {
      redis: ['masterauth', 'replica-writable', 'eviction'].flatMap((id) => found(`redis.${id}`)),
      quorum: found('sentinel.quorum'),
      others: ['redis.no-candidate', 'sentinel.timings', 'sentinel.settings-differ'].map((id) => found(id).length),
    };
  };
  // Retried below, because a member may time out while other tests run in parallel.
  const wanted = {
    redis: [
      expect.stringMatching(`^${replica}: .*masterauth`),
      expect.stringMatching(`^${replica}: .*accepts writes`),
      expect.stringMatching(`^${replica}: .*allkeys-lru`),
    ],
    quorum: [expect.stringMatching(`${master} .*5 of 3 on sentinel2:`)],
    others: [1, 2, 2],
  };
  await eventually(async () => expect(await currentFindings()).toEqual(wanted), 30_000);
});

test('problems too destructive for the main stack are found on a separate misconfigured stack', async () => {
  onTestFinished(await startMisconfiguredStack(), 30_000);
  await injectEtcdProblems();
  await waitForAllFindings(misconfigured, [
    ...['etcd.clusters', 'etcd.even-voters', 'etcd.learner', 'etcd.space', 'etcd.term-churn'],
    ...['patroni.patronictl', 'redis.masterauth', 'redis.persistence', 'redis.requirepass'],
    ...['sentinel.auth-pass', 'sentinel.config-file-mount', 'sentinel.config-lost', 'sentinel.even-voters'],
    ...['sentinel.few', 'sentinel.quorum', 'sentinel.timings', 'containers.restart-loop'],
  ]);
  const currentFindings = async () => {
    const { found, diagnosis } = await examine(misconfigured);
    expect(JSON.stringify(diagnosis)).not.toContain('ailing-secret');
    return ['containers.restart-loop', 'sentinel.host-names', 'patroni.patronictl'].map(found);
  };
  // Retried below, because a member that times out is missing from the findings.
  const wanted = [
    [expect.stringMatching(/^paws-ailing-loop-1: .* cannot resolve/)],
    expect.arrayContaining([
      expect.stringMatching(/^sentinel1: .* open .* redis3$/),
      expect.stringMatching(/^sentinel2: .* accepts host names/),
    ]),
    [expect.stringMatching(/^patroni1: .*module cdiff/)],
  ];
  await eventually(async () => expect(await currentFindings()).toEqual(wanted), 30_000);
});
