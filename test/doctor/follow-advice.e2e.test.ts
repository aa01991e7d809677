import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { patroniAccessList, sendPatroniChange } from '../../source/systems/patroni/actions/rest.ts';
import { withActionDependencies } from '../helpers/action-dependencies.ts';
import { execInService, sql } from '../helpers/drill.ts';
import { expireLeaseOf, listPatroniMembers } from '../helpers/patroni-cluster.ts';
import {
  containerOf,
  docker,
  ensureStack,
  eventually,
  injectFaultForTest,
  project,
  status,
  waitUntilHealthy,
} from '../helpers/stack.ts';
import { fixCommandOf, runInClient, undoAfterTest, waitForFinding, waitForReason } from './advice.ts';

// Reproduces problems reported by users of such stacks, checks the diagnosis, and follows the advice to recovery.

beforeAll(ensureStack);

const settings = (body: object) =>
  withActionDependencies(async ({ access }) =>
    sendPatroniChange(patroniAccessList(await access())[0], { method: 'PATCH', path: '/config', body }, 5_000),
  );

const findLeader = async (service?: string): Promise<string> =>
  (await listPatroniMembers(service)).find(({ role }) => role === 'leader')?.name ?? '';

test('an etcd member that lost its volume rejoins by itself', async () => {
  const lost = (await status()).report.etcd?.members.find(({ leader }) => !leader)?.name ?? '';
  const container = await containerOf(lost);
  await container.stop();
  const { Image } = await container.inspect();
  const HostConfig = { AutoRemove: true, Binds: [`${project}_${lost}:/v`] };
  const remover = await docker.createContainer({ Image, Cmd: ['rm', '-rf', '/v/data'], HostConfig });
  const removed = remover.wait({ condition: 'next-exit' });
  await remover.start();
  await removed;
  await container.start();
  await waitUntilHealthy();
  expect((await status()).report.etcd?.quorum).toMatchObject({ size: 3, healthy: 3, canLose: 1 });
});

test('a Redis master that refuses writes because of min-replicas-to-write is reported as down', async () => {
  const master = (await status()).report.redis?.master ?? '';
  undoAfterTest(() => runInClient('redis', master, 'config set min-replicas-to-write 0'));
  await runInClient('redis', master, 'config set min-replicas-to-write 5');
  expect(await waitForReason('redis.too-few-replicas', new RegExp(`^${master} `))).toBe('down');
});

test('a Redis replica whose password the master rejects is diagnosed from its log', async () => {
  const { redis } = (await status()).report;
  const replica = redis?.members.find(({ name }) => name !== redis.master)?.name ?? '';
  const restoreCommand = `REDISCLI_AUTH=$REDIS_PASSWORD redis-cli config set masterauth "$REDIS_PASSWORD"`;
  undoAfterTest(() => execInService(replica, restoreCommand));
  await runInClient('redis', replica, 'config set masterauth by-hand\nclient kill type master');
  await waitForFinding('redis.link', /\(masterauth\)/);
});

test('a changed Redis master password is reported with the new master, the data loss risk and a command that fixes it', async () => {
  const master = (await status()).report.redis?.master ?? '';
  undoAfterTest(async () => (await containerOf(master)).restart());
  await runInClient(
    'redis',
    master,
    'config set requirepass by-hand\nclient kill type pubsub\nclient kill type normal',
  );
  const text = /master before \w+.* lost/;
  const command = fixCommandOf(await waitForFinding('redis.password', text)).replace('PASSWORD', '"$REDIS_PASSWORD"');
  await execInService(master, `REDISCLI_AUTH=by-hand redis-cli ${command}`);
  await waitUntilHealthy();
});

test('reports when every replica lags too far to take over, and a manually promoted replica becomes leader', async () => {
  const leader = await findLeader();
  const replicas = ['patroni1', 'patroni2', 'patroni3'].filter((name) => name !== leader);
  const [candidate = ''] = replicas;
  const frozen: (() => Promise<unknown>)[] = [];
  const thaw = () => Promise.all(frozen.map((resume) => resume()));
  undoAfterTest(async () => {
    await thaw();
    await settings({ synchronous_mode: true });
  });
  await settings({ synchronous_mode: false });
  await eventually(async () => ((await sql(leader, 'show synchronous_standby_names')) === '' ? true : null), 30_000);
  for (const name of replicas) {
    const pid = await sql(name, 'select pid from pg_stat_wal_receiver');
    frozen.push(() => execInService(name, `kill -CONT ${pid} || true`));
    await execInService(name, `kill -STOP ${pid}`);
  }
  await sql(
    leader,
    `select count(pg_logical_emit_message(false, 'lag', repeat('x', 8000))) from generate_series(1, 1000)`,
  );
  // The leader publishes its position once per Patroni loop, and the replicas compare against the last value.
  await eventually(async () => {
    const members = await listPatroniMembers();
    return members.every(({ name, lag }) => name === leader || Number(lag) > 4 * 2 ** 20) || null;
  }, 30_000);
  const start = await injectFaultForTest('kill', leader);
  // Registered here so that it runs before the cleanup that waits for a healthy stack.
  onTestFinished(async () => void (await thaw()));
  expect(
    await waitForReason(
      ['patroni.leader-down', 'patroni.no-candidate'],
      /patroni\d \w+ [\d.]+M .* patroni\d .*maximum_lag_on_failover.*patronictl failover/,
    ),
  ).toBe('down');
  await expireLeaseOf(leader);
  expect(await waitForReason('patroni.no-candidate')).toBe('down');
  await execInService(candidate, `patronictl failover --candidate ${candidate} --force`);
  // Resume only now: the WAL still in flight could let a replica catch up and take over by itself.
  await thaw();
  await eventually(async () => (await status()).report.patroni?.leader === candidate || null, 40_000);
  await start();
});

test('a changed replication password is reported as the reason that replicas do not stream, with a command that fixes it', async () => {
  const leader = await findLeader();
  const fixCommand = String.raw`\getenv it PATRONI_REPLICATION_PASSWORD \\ alter role replicator password :'it';`;
  undoAfterTest(() => runInClient('psql', leader, fixCommand));
  await sql(leader, `alter role replicator password 'by-hand'`);
  await sql(leader, 'select pg_terminate_backend(pid) from pg_stat_replication');
  const refused = /the leader rejects the password of user replicator\b/;
  await runInClient('psql', leader, fixCommandOf(await waitForFinding('patroni.stream', refused)));
  await waitUntilHealthy();
});

test('an unused replication slot is reported long before its WAL is dropped, with a command that removes it permanently', async () => {
  const leader = await findLeader();
  const settings = (args: string) => execInService(leader, `yes | patronictl edit-config ${args}`);
  undoAfterTest(() => settings('--set slots.cdc_orders=null'));
  await settings('--set slots.cdc_orders.type=physical');
  const slots = `select count(*) from pg_replication_slots where slot_name = 'cdc_orders' and restart_lsn is not null`;
  await eventually(async () => ((await sql(leader, slots)) === '1' ? true : null), 30_000);
  const segment = `select pg_logical_emit_message(false, 'segment', ''); select pg_switch_wal();`;
  await runInClient('psql', leader, segment.repeat(9));
  const text = /1\d\dM .* cdc_orders\b.* 256M/;
  const found = await waitForFinding('patroni.slots', text);
  expect(await waitForReason('patroni.slot-unused', new RegExp(`^${leader} .*1\\d\\dM .* cdc_orders`))).toBe(
    'degraded',
  );
  await execInService(leader, `yes | ${fixCommandOf(found)}`);
  await waitUntilHealthy();
});
