import { spawn } from 'node:child_process';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { execInService, sql } from '../helpers/drill.ts';
import { containerOf, ensureStack, eventually, status, waitUntilHealthy } from '../helpers/stack.ts';

// Failures reported from real stacks: every member responds and has its role, yet no client can write.

beforeAll(ensureStack);

const reasonTimeoutMs = 15_000;

/** Waits until `status` reports a reason with this code and these values. Returns its level and the overall verdict. */
const waitForReason = (code: string, member: string, values = /./) =>
  eventually(async () => {
    const { verdict } = (await status()).report;
    const reason = verdict.reasons.find((row) => row.code === code && row.member === member && values.test(row.text));
    if (reason === undefined) throw new Error(`the reasons are ${JSON.stringify(verdict.reasons)}`);
    return { level: reason.level, verdict: verdict.level };
  }, reasonTimeoutMs);

/** Opens a psql session that runs these statements and stays open until the test ends. */
async function session(service: string, statements: string): Promise<void> {
  const { id } = await containerOf(service);
  const psql = 'PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD exec psql -q -h 127.0.0.1 -U postgres -d paws';
  const child = spawn('docker', ['exec', '-i', id, 'sh', '-c', psql], { stdio: ['pipe', 'ignore', 'inherit'] });
  child.stdin.write(`${statements}\n`);
  onTestFinished(() => void child.stdin.end());
}

test('a lock queue behind an idle transaction is reported with its waiters, wait time and blocker', async () => {
  const leader = (await status()).report.patroni?.leader ?? '';
  const end = `select pg_terminate_backend(pid) from pg_stat_activity where application_name like 'held-%'`;
  onTestFinished(async () => {
    await sql(leader, end);
    await waitUntilHealthy(20_000);
  }, 40_000);
  await session(leader, `set application_name = 'held-idle'; begin; select count(*) from students;`);
  await eventually(
    async () =>
      (await sql(leader, `select state from pg_stat_activity where application_name = 'held-idle'`)) ===
        'idle in transaction' || null,
    5_000,
  );
  await session(leader, `set application_name = 'held-migration'; alter table students add column held int;`);
  expect(
    await waitForReason('patroni.lock-wait', leader, /\d+ sessions?.* \d+ s.*held-idle.*pid \d+.*idle in transaction/),
  ).toEqual({ level: 'degraded', verdict: 'degraded' });
}, 90_000);

test('the verdict is down when commits hang on a sync standby that streams but acknowledges nothing', async () => {
  const { patroni } = (await status()).report;
  const sync = patroni?.members.find(({ role }) => role === 'sync_standby')?.name ?? '';
  const pid = await sql(sync, 'select pid from pg_stat_wal_receiver');
  onTestFinished(async () => {
    await execInService(sync, `kill -CONT ${pid}`);
    await waitUntilHealthy(30_000);
  }, 50_000);
  await execInService(sync, `kill -STOP ${pid}`);
  const stalled = () => waitForReason('patroni.sync-standby-stalled', patroni?.leader ?? '', new RegExp(sync));
  await stalled();
  await eventually(async () => ((await stalled()).verdict === 'down' ? true : null), reasonTimeoutMs);
  expect((await status()).report.patroni?.writable).toBe(false);
}, 120_000);

test('the verdict is down when the Redis master rejects writes because its last snapshot failed', async () => {
  const { redis, sentinel } = (await status()).report;
  const master = redis?.master ?? '';
  const cli = 'REDISCLI_AUTH=$REDIS_PASSWORD redis-cli';
  // The Sentinels treat the rejected PING as a failure, and would otherwise fail over before the test could check.
  const setDownAfter = async (ms: number) => {
    for (const { name } of sentinel?.members ?? []) {
      await execInService(name, `${cli} -p 26379 sentinel set ${redis?.masterName} down-after-milliseconds ${ms}`);
    }
  };
  onTestFinished(async () => {
    await execInService(master, `chmod u+w /data; ${cli} bgsave`);
    await waitUntilHealthy(20_000);
    await setDownAfter(2_000);
  }, 60_000);
  await setDownAfter(60_000);
  await execInService(master, `chmod u-w /data; ${cli} bgsave`);
  expect(await waitForReason('redis.snapshot-failed', master)).toEqual({ level: 'down', verdict: 'down' });
}, 120_000);
