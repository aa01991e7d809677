import { execFileSync } from 'node:child_process';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { openLedger } from '../../source/ledger/ledgers.ts';
import { tallyWrites } from '../../source/ledger/tally.ts';
import { createLedgerThread } from '../../source/ledger/thread/ledger-thread.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { Ledger, MeasuredSystem, WriteAttempt } from '../../source/model/drills/ledger.ts';
import { closeSessions } from '../../source/systems/postgres/shutdown/open-sessions.ts';
import { markersSql } from '../helpers/markers.ts';
import { eventually } from '../helpers/stack.ts';
import { type ThrowAwayServer, throwAwayPostgres, throwAwayRedis } from './disposable-server.ts';

type WriteOptions = { readonly system?: MeasuredSystem; readonly timeoutMs: number };

async function startWriting(
  access: readonly MemberAccess[],
  run: string,
  { system = 'patroni', timeoutMs }: WriteOptions,
): Promise<Ledger> {
  const ledger = await openLedger(system, { access, run, perSecond: 20, timeoutMs, maxAttempts: 5000 });
  onTestFinished(() => ledger.close());
  await ledger.open();
  ledger.start();
  await waitForAcks(ledger, ledger.counts().acked + 10);
  return ledger;
}

const waitForAcks = (ledger: Ledger, count: number) =>
  eventually(() => (ledger.counts().acked >= count ? true : null), 20_000);
const idsOf = (attempts: readonly WriteAttempt[]) => attempts.map(({ id }) => id).sort();

let postgres: ThrowAwayServer;
beforeAll(async () => {
  postgres = await throwAwayPostgres('alone');
});

test("a ledger in its own thread writes while the screen's thread is blocked, and gives up its sessions when asked", async () => {
  const thread = createLedgerThread();
  onTestFinished(thread.close);
  const options = { access: [postgres.access], run: 'thread', perSecond: 20, timeoutMs: 30_000, maxAttempts: 5000 };
  const ledger = await thread.openLedger('patroni', options);
  await ledger.open();
  ledger.start();
  await waitForAcks(ledger, 1);

  const waitForWrites = `do $$ declare wanted bigint := (select count(*) + 5 from pg_largeobject_metadata);
    begin while (select count(*) from pg_largeobject_metadata) < wanted loop perform pg_sleep(0.05); end loop; end $$`;
  const blockedAt = performance.now();
  execFileSync('docker', ['exec', postgres.id, 'psql', '-h', '/tmp', '-U', 'postgres', '-c', waitForWrites], {
    timeout: 60_000,
  });
  const unblockedAt = performance.now();

  const pids = await postgres.query(
    "select string_agg(pid::text, ',') from pg_stat_activity where application_name = 'paws-top'",
  );
  closeSessions(pids.split(',').map(Number));
  await expect
    .poll(() => postgres.query(`select count(*) from pg_stat_activity where pid in (${pids})`), { timeout: 20_000 })
    .toBe('0');

  await ledger.stop();
  const acked = ledger.attempts().filter(({ outcome }) => outcome === 'acked');
  const duringBlock = acked.filter(({ sentAt, endedAt }) => sentAt > blockedAt && Number(endedAt) < unblockedAt);
  expect(duringBlock.length).toBeGreaterThanOrEqual(3);
  expect([...(await ledger.read('alone'))].sort()).toEqual(idsOf(acked));
  await expect(ledger.read('absent')).rejects.toMatchObject({ name: 'StackError', code: 'unreachable' });
  await ledger.clean();
  expect(await postgres.query(markersSql('ledger:thread'))).toBe('');

  await thread.close();
  await expect(ledger.stop()).rejects.toMatchObject({ code: 'internal' });
});

describe('a commit that waits for a standby that never confirms', () => {
  const waitFor = async (standbys: string) => {
    await postgres.query(`alter system set synchronous_standby_names = '${standbys}'`);
    await postgres.query('select pg_reload_conf()');
    await postgres.query('checkpoint'); // commits wait only once the checkpointer has seen the reload
  };
  const waiting =
    "from pg_stat_activity where wait_event = 'SyncRep' and (query like 'insert into%' or query like '%lo_from_bytea%')";
  const oneWaits = () =>
    eventually(async () => ((await postgres.query(`select count(*) ${waiting}`)) === '1' ? true : null), 10_000);

  test('looks successful to psql when the wait is cancelled', async () => {
    await postgres.query('create table if not exists plain (id text)');
    await waitFor('ghost');
    onTestFinished(() => waitFor(''));
    const answer = postgres.query("insert into plain values ('a')");
    await oneWaits();
    await postgres.query(`select pg_cancel_backend(pid) ${waiting}`);
    expect(await answer).toMatch(/^WARNING: {2}canceling wait for synchronous replication[\s\S]*\nINSERT 0 1$/);
  });

  test.each([
    ['cancelled', 'pg_cancel_backend', /canceling wait for synchronous replication/],
    ['ended with its session', 'pg_terminate_backend', /terminat/],
  ])('is indeterminate, not acknowledged, when the wait is %s', async (_, call, why) => {
    const run = `${call.replaceAll('_', '')}${Date.now().toString(36)}`;
    const ledger = await startWriting([postgres.access], run, { timeoutMs: 30_000 });
    const from = ledger.attempts()[0]?.sentAt ?? 0;
    await waitFor('ghost');
    onTestFinished(() => waitFor(''));
    await oneWaits();
    const hung = await eventually(() => ledger.attempts().find(({ outcome }) => outcome === null) ?? null, 1000);
    await postgres.query(`select ${call}(pid) ${waiting}`);
    await eventually(() => hung.outcome, 10_000);
    expect(hung).toMatchObject({ outcome: 'indeterminate', why: expect.stringMatching(why) });
    expect(ledger.counts()).toMatchObject({ indeterminate: 1, failed: 0 });

    // No standby confirmed the commit, but PostgreSQL has it locally.
    await oneWaits();
    await waitFor('');
    await waitForAcks(ledger, ledger.counts().acked + 5);
    await ledger.stop();
    const read = await ledger.read('alone');
    const { writes } = tallyWrites({
      attempts: ledger.attempts(),
      read,
      injectedAt: null,
      from,
      to: performance.now(),
    });
    expect(read.has(hung.id)).toBe(true);
    expect(writes).toMatchObject({ indeterminate: 1, recovered: 1, lost: 0, unexpected: 0 });
    await ledger.clean();
    expect(await postgres.query(markersSql(`ledger:${run}`))).toBe('');
  });

  test('is indeterminate after the ledger’s timeout, which does not cancel it', async () => {
    const ledger = await startWriting([postgres.access], 'deadline', { timeoutMs: 2_500 });
    await waitFor('ghost');
    onTestFinished(() => waitFor(''));
    await eventually(() => (ledger.counts().indeterminate >= 2 ? true : null), 30_000);
    // The timed-out commits are still waiting: no standby confirmed them, and no client got a result.
    expect(Number(await postgres.query(`select count(*) ${waiting}`))).toBeGreaterThanOrEqual(2);
    expect(ledger.counts().failed).toBe(0);
    await waitFor('');
    await ledger.stop();
    await ledger.clean();
  });

  test('is reflected in the reported durability', async () => {
    const ledger = await openLedger('patroni', {
      access: [postgres.access],
      run: 'x',
      perSecond: 1,
      timeoutMs: 1,
      maxAttempts: 1,
    });
    expect(await ledger.durability()).toMatch(/^asynchronous/);
    await waitFor('ghost');
    onTestFinished(() => waitFor(''));
    await eventually(async () => ((await ledger.durability()) === 'synchronous: on, ghost' ? true : null), 5000);
  });
});

test('without synchronous replication, writes acknowledged after replication was cut are reported as lost, by id', async () => {
  const old = await throwAwayPostgres('pg1');
  const standby = await throwAwayPostgres('pg2', old);
  await eventually(
    async () => ((await old.query('select count(*) from pg_stat_replication')) === '1' ? true : null),
    20_000,
  );
  const ledger = await startWriting([old.access, standby.access], 'cut', { timeoutMs: 1000 });
  const from = ledger.attempts()[0]?.sentAt ?? 0;

  const readReplicated = async () => new Set((await standby.query(markersSql('ledger:cut'))).split('\n'));
  await expect.poll(async () => (await readReplicated()).size).toBeGreaterThanOrEqual(10);
  await standby.query("alter system set primary_conninfo = ''");
  await standby.query('select pg_reload_conf()');
  await eventually(
    async () => ((await old.query('select count(*) from pg_stat_replication')) === '0' ? true : null),
    10_000,
  );
  const cutAt = performance.now();
  await waitForAcks(ledger, ledger.counts().acked + 30);

  const injectedAt = performance.now();
  await old.kill();
  await standby.query('select pg_promote()');
  // Only a promotion guarantees that everything received has been replayed.
  const survived = await readReplicated();
  await eventually(
    () => ledger.attempts().find(({ member, outcome }) => member === 'pg2' && outcome === 'acked') ?? null,
    20_000,
  );
  await ledger.stop();
  const to = performance.now();
  const read = await ledger.read('pg2');
  const result = tallyWrites({ attempts: ledger.attempts(), read, injectedAt, from, to });

  const ackedByOld = ledger.attempts().filter(({ member, outcome }) => member === 'pg1' && outcome === 'acked');
  expect(result.lost.map(({ id }) => id).sort()).toEqual(idsOf(ackedByOld.filter(({ id }) => !survived.has(id))));
  const lost = new Set(result.lost.map(({ id }) => id));
  const afterCut = ackedByOld.filter(({ sentAt }) => sentAt >= cutAt);
  expect(afterCut.length).toBeGreaterThanOrEqual(25);
  expect(afterCut.every(({ id }) => lost.has(id))).toBe(true);
  expect(result.writes).toMatchObject({ lost: result.lost.length, unexpected: 0 });
  expect(result.lost.every(({ member, ackedAt }) => member === 'pg1' && ackedAt <= to)).toBe(true);
  // The outage began with the cut, not the kill, because the writes acknowledged in between were lost.
  expect(result.outageMs).toBeGreaterThan(injectedAt - cutAt);
});

test('when a paused primary resumes, it acknowledges only the write that had no timeout', async () => {
  const ledger = await startWriting([postgres.access], 'frozen', { timeoutMs: 1_000 });
  const from = ledger.attempts()[0]?.sentAt ?? 0;
  ledger.forceWrites('alone');
  const acked = ledger.counts().acked;
  await waitForAcks(ledger, acked + 5);
  await postgres.pause();
  onTestFinished(() => postgres.unpause().catch(() => undefined)); // in case the test fails before unpausing
  const pausedAt = performance.now();
  await eventually(() => (ledger.counts().failed >= 3 ? true : null), 20_000);
  const [pendingWrite, ...others] = ledger
    .attempts()
    .filter(({ outcome, sentAt }) => outcome === null && sentAt < pausedAt + 400);
  expect(others).toEqual([]);
  // One write was sent on the regular connection; later ones could not even connect.
  expect(ledger.counts().indeterminate).toBe(1);
  await postgres.unpause();
  const lateWrite = await eventually(() => (pendingWrite?.outcome === null ? null : (pendingWrite ?? null)), 5000);
  expect(lateWrite).toMatchObject({ outcome: 'acked', isToOldPrimary: true });
  expect((lateWrite.endedAt ?? 0) - lateWrite.sentAt).toBeGreaterThan(1000);

  await waitForAcks(ledger, ledger.counts().acked + 5);
  await ledger.stop();
  const read = await ledger.read('alone');
  const result = tallyWrites({ attempts: ledger.attempts(), read, injectedAt: pausedAt, from, to: performance.now() });
  expect(result.writes).toMatchObject({ lost: 0, unexpected: 0, indeterminate: 1 });
  expect(result.writes.viaOldPrimary.attempted).toBeGreaterThan(5);
  expect(result.writes.viaOldPrimary.failed).toBeGreaterThanOrEqual(3);
  expect(result.outageMs).toBeGreaterThan(1000);
});

test('in a Redis split brain, writes acknowledged by the old master are reported as lost, by id', async () => {
  const old = await throwAwayRedis('redis1');
  const replica = await throwAwayRedis('redis2', old);
  await eventually(
    async () => (/master_link_status:up/.test(await replica.query('info', 'replication')) ? true : null),
    20_000,
  );
  const ledger = await startWriting([old.access, replica.access], 'two', { system: 'redis', timeoutMs: 1000 });
  const from = ledger.attempts()[0]?.sentAt ?? 0;
  ledger.forceWrites('redis1');
  // After a diskless synchronisation, the stream may start a second after the link is up.
  await expect.poll(async () => Number(await replica.query('scard', 'paws-top:ledger:two'))).toBeGreaterThan(10);

  const injectedAt = performance.now();
  await replica.query('replicaof', 'no', 'one');
  await waitForAcks(ledger, ledger.counts().acked + 120); // 2 s on three connections
  const byOld = new Set((await old.query('smembers', 'paws-top:ledger:two')).split('\n'));
  const byNew = new Set((await replica.query('smembers', 'paws-top:ledger:two')).split('\n'));
  await old.query('replicaof', replica.address, '6379');
  await eventually(
    async () => (/master_link_status:up/.test(await old.query('info', 'replication')) ? true : null),
    20_000,
  );
  await ledger.stop();
  const read = await ledger.read('redis2');
  await expect(ledger.read('redis1')).rejects.toThrow('not a master');
  const to = performance.now();
  const result = tallyWrites({ attempts: ledger.attempts(), read, injectedAt, from, to });

  const lost = new Set(result.lost.map(({ id }) => id));
  expect(lost.size).toBeGreaterThan(20);
  for (const id of byOld) expect(lost.has(id), id).toBe(id !== 'began' && !byNew.has(id));
  expect(result.lost.every(({ id, member }) => member === 'redis1' && !byNew.has(id))).toBe(true);
  expect(result.twoPrimariesMs).toBeGreaterThan(1000);
  expect(result.writes).toMatchObject({ lost: lost.size, unexpected: 0 });
  expect(result.writes.viaOldPrimary.acked).toBeGreaterThanOrEqual(lost.size);
  // The old master's writes do not count as availability, but the outage is short because the new master took over at
  // once.
  expect(result.outageMs).toBeLessThan(1500);
  await ledger.clean();
  expect(await replica.query('exists', 'paws-top:ledger:two')).toBe('0');
});
