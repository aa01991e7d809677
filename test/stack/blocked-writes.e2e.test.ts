import { spawn } from 'node:child_process';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { execInService, sql } from '../helpers/drill.ts';
import { containerOf, ensureStack, eventually, status } from '../helpers/stack.ts';
import { isHealthy, type StackWatcher, watchStack } from './watch-stack.ts';

// Failures reported from real stacks: every member responds and has its role, yet no client can write.

let watcher: StackWatcher;

beforeAll(async () => {
  await ensureStack();
  watcher = watchStack();
});
afterAll(() => watcher?.stop());

/** Opens a psql session that runs these statements and stays open until the test ends. */
async function session(service: string, statements: string): Promise<void> {
  const { id } = await containerOf(service);
  const psql = 'PGPASSWORD=$PATRONI_SUPERUSER_PASSWORD exec psql -q -h 127.0.0.1 -U postgres -d paws';
  const child = spawn('docker', ['exec', '-i', id, 'sh', '-c', psql], { stdio: ['pipe', 'ignore', 'inherit'] });
  child.stdin.write(`${statements}\n`);
  onTestFinished(() => void child.stdin.end());
}

test('a lock queue behind an idle transaction is reported with its waiters, wait time and blocker', async () => {
  const leader = (await watcher.waitForReport(isHealthy)).patroni?.leader ?? '';
  const end = `select pg_terminate_backend(pid) from pg_stat_activity where application_name like 'held-%'`;
  onTestFinished(async () => {
    await sql(leader, end);
    await watcher.waitForReport(isHealthy);
  });
  await session(leader, `set application_name = 'held-idle'; begin; select count(*) from students;`);
  await eventually(
    async () =>
      (await sql(leader, `select state from pg_stat_activity where application_name = 'held-idle'`)) ===
        'idle in transaction' || null,
    20_000,
  );
  await session(leader, `set application_name = 'held-migration'; alter table students add column held int;`);
  expect(
    await watcher.waitForReason(
      'patroni.lock-wait',
      /\d+ sessions?.* \d+ s.*held-idle.*pid \d+.*idle in transaction/,
      leader,
    ),
  ).toEqual({ level: 'degraded', verdict: 'degraded' });
}, 90_000);

test('the verdict is down when commits hang on a sync standby that streams but acknowledges nothing', async () => {
  const { patroni } = await watcher.waitForReport(isHealthy);
  const sync = patroni?.members.find(({ role }) => role === 'sync_standby')?.name ?? '';
  const pid = await sql(sync, 'select pid from pg_stat_wal_receiver');
  onTestFinished(async () => {
    await execInService(sync, `kill -CONT ${pid}`);
    await watcher.waitForReport(isHealthy);
  });
  await execInService(sync, `kill -STOP ${pid}`);
  // This runs `status` itself, because only its test write proves that commits hang.
  await eventually(async () => {
    const { report } = await status();
    expect(report).toMatchObject({ verdict: { level: 'down' }, patroni: { writable: false } });
    const stalled = {
      code: 'patroni.sync-standby-stalled',
      member: patroni?.leader,
      text: expect.stringContaining(sync),
    };
    expect(report.verdict.reasons).toContainEqual(expect.objectContaining(stalled));
  }, 30_000);
}, 120_000);

test('the verdict is down when the Redis master rejects writes because its last snapshot failed', async () => {
  const { redis, sentinel } = await watcher.waitForReport(isHealthy);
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
    await watcher.waitForReport(isHealthy);
    await setDownAfter(2_000);
  });
  await setDownAfter(60_000);
  await execInService(master, `chmod u-w /data; ${cli} bgsave`);
  expect(await watcher.waitForReason('redis.snapshot-failed', /./, master)).toEqual({ level: 'down', verdict: 'down' });
}, 120_000);
