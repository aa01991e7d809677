import { beforeAll, expect, test } from 'vitest';
import { deleteTestWrites, openLedger } from '../../source/ledger/ledgers.ts';
import { tallyWrites } from '../../source/ledger/tally.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import { connectEngines } from '../../source/platform/docker/connect.ts';
import type { ContainerPlatform } from '../../source/platform/platform.ts';
import { discoverTopology } from '../../source/systems/find/discovery.ts';
import { markersSql } from '../helpers/markers.ts';
import { ensureStack, eventually, okReport, project } from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';

type WritableSystem = 'patroni' | 'redis' | 'etcd';

let engine: ContainerPlatform;
let access: readonly MemberAccess[];
let primaryOf: Readonly<Record<WritableSystem, string>>;

beforeAll(async () => {
  await ensureStack();
  const { patroni, redis, etcd } = await okReport();
  primaryOf = { patroni: patroni?.leader ?? '', redis: redis?.master ?? '', etcd: etcd?.leader ?? '' };
  engine = await connectEngines({ host: null, env: process.env });
  access = (await discoverTopology(engine, await engine.list(), { project })).access;
  return () => engine.close();
});

const expectedDurability: Readonly<Record<WritableSystem, RegExp>> = {
  patroni: /^synchronous: on, .*patroni\d/,
  redis: /^asynchronous replication; appendfsync everysec; min-replicas-to-write \d$/,
  etcd: /^Raft majority, fsync$/,
};

/** Returns the output of a command run in a member's container. */
async function inside(member: string, ...argv: readonly string[]): Promise<string> {
  const container = access.find((connection) => connection.member.name === member)?.member.container;
  const id = (await engine.list()).find((entry) => entry.container.name === container)?.container.id ?? '';
  const { exitCode, output } = await engine.control.command(id, argv);
  expect(exitCode, output).toBe(0);
  return output.trim();
}

const psql = (member: string, query: string) =>
  inside(member, 'sh', '-c', `PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD exec psql -U postgres -Atc "$1"`, 'sh', query);

/** Queries the system directly for a run's remaining data. Empty if there is none. */
const remainingDataOf: Readonly<Record<WritableSystem, (run: string, member: string) => Promise<string>>> = {
  patroni: (run, member) => psql(member, markersSql(`ledger:${run}`)),
  redis: (run, member) => {
    const password = access.find((connection) => connection.member.name === member)?.credentials.password ?? '';
    return inside(member, 'redis-cli', '--no-auth-warning', '-a', password, '--raw', 'keys', `paws-top:*${run}*`);
  },
  etcd: (run, member) => inside(member, 'etcdctl', 'get', '--prefix', '--keys-only', `paws-top/ledger/${run}`),
};

test.concurrent.for(['patroni', 'redis', 'etcd'] as const)(
  '%s: acknowledged writes are read back, and cleanup leaves nothing behind',
  async (system, { onTestFinished }) => {
    const run = `real${Date.now().toString(36)}`;
    const ledger = await openLedger(system, { access, run, perSecond: 20, timeoutMs: 5000, maxAttempts: 1000 });
    onTestFinished(() => ledger.close());
    await ledger.open();
    expect(await ledger.durability()).toMatch(expectedDurability[system]);
    const from = performance.now();
    ledger.start();
    await eventually(() => (ledger.counts().acked > 50 ? true : null), 20_000);
    await ledger.stop();
    const to = performance.now();

    const member = primaryOf[system];
    const read = await ledger.read(member);
    const { writes, outageMs } = tallyWrites({ attempts: ledger.attempts(), read, injectedAt: null, from, to });
    expect(writes).toMatchObject({ failed: 0, indeterminate: 0, lost: 0, unexpected: 0, recovered: 0 });
    expect(writes.acked).toBe(writes.attempted);
    expect(writes.acked).toBeLessThanOrEqual((to - from) / 50 + 1);
    checkSpeedGoal(`longest gap between ${system} writes on a healthy stack`, outageMs, 500);
    expect(read.size).toBe(writes.acked);
    const members = new Set(ledger.attempts().map((attempt) => attempt.member));
    expect(members.size).toBe(system === 'etcd' ? 3 : 1);
    expect(await remainingDataOf[system](run, member)).not.toBe('');

    await ledger.clean();
    await deleteTestWrites(system, run, access);
    expect(await remainingDataOf[system](run, member)).toBe('');
  },
);

test.concurrent.for(['patroni', 'redis'] as const)(
  '%s: reading from a member that is not the primary is rejected',
  async (system, { onTestFinished }) => {
    const ledger = await openLedger(system, { access, run: 'unused', perSecond: 20, timeoutMs: 5000, maxAttempts: 10 });
    onTestFinished(() => ledger.close());
    const primary = primaryOf[system];
    const other = access.find(({ member }) => member.system === system && member.name !== primary)?.member.name ?? '';
    await expect(ledger.read(other)).rejects.toMatchObject({ kind: 'rejected' });
  },
);
