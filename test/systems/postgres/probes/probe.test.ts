import { expect, test } from 'vitest';
import { openPostgresProbe } from '../../../../source/systems/postgres/probes/probe.ts';
import {
  initialTransactionRateState,
  type PostgresStatusRow,
  parsePostgresStatus,
  updateTransactionRate,
} from '../../../../source/systems/postgres/probes/status-query.ts';
import { accessTo } from '../../fake-server.ts';
import { fixture } from '../../fixture.ts';
import { startRefusingServer } from '../refusing-server.ts';

const read = (situation: string) => fixture<PostgresStatusRow>('postgres', situation);

test('parses the replication streams of a primary and their lag', () => {
  const { value } = parsePostgresStatus(read('primary'));
  expect(value).toMatchObject({ inRecovery: false, readOnly: false, version: '15.18', maxConnections: 50, tps: null });
  expect(value.synchronousStandbyNames).toMatch(/patroni\d/);
  expect(value.synchronousCommit).toBe('on');
  expect(value.connections).toBeGreaterThan(0);
  expect(value.waitingForSync).toBe(0);
  expect(value.replication.map((stream) => stream.syncState).sort()).toEqual(['async', 'sync']);
  for (const stream of value.replication) {
    expect(stream.name).toMatch(/^patroni\d$/);
    expect(stream.address).toMatch(/^172\.28\.2\.\d$/);
    expect(stream.sentLagBytes).toBeGreaterThanOrEqual(0);
    expect(stream.replayLagBytes).toBeGreaterThanOrEqual(0);
  }
});

test('a standby is in recovery and read-only', () => {
  const { value } = parsePostgresStatus(read('standby'));
  expect(value).toMatchObject({ inRecovery: true, readOnly: true, replication: [] });
});

test('lag is null if the role may not see it, and is never negative', () => {
  const replication = [
    { name: 'a', address: null, state: null, syncState: null, sent: null, replayed: null },
    { name: 'b', address: '10.0.0.2', state: 'streaming', syncState: 'async', sent: 5008, replayed: 904 },
  ];
  expect(parsePostgresStatus({ ...read('primary'), newest_wal: 5000, replication }).value.replication).toEqual([
    { name: 'a', address: null, state: '', syncState: '', sentLagBytes: null, replayLagBytes: null },
    { name: 'b', address: '10.0.0.2', state: 'streaming', syncState: 'async', sentLagBytes: 0, replayLagBytes: 4096 },
  ]);
});

test.each([undefined, {}, { in_recovery: 'f' }])('rejects %j as a status row', (row) => {
  expect(() => parsePostgresStatus(row, 'patroni1')).toThrow(
    expect.objectContaining({ code: 'garbage', message: expect.stringMatching(/^patroni1 /) }),
  );
});

const counters = (transactions: number, sessionMs: number | null = null, connections = 3) => ({
  transactions,
  sessionMs,
  connections,
});

test('the first sample gives no rate', () => {
  expect(updateTransactionRate(initialTransactionRateState, counters(5000), 0).perSecond).toBeNull();
});

test('an idle database shows 0, although Postgres counts the polling queries late and in batches', () => {
  let state = updateTransactionRate(initialTransactionRateState, counters(5000), 0);
  const rates = [5000, 5002, 5002, 5002, 5005, 5006].map((transactions, index) => {
    state = updateTransactionRate(state, counters(transactions), (index + 1) * 1000);
    return state.perSecond;
  });
  expect(rates).toEqual([0, 0, 0, 0, 0, 0]);
});

test('computes the rate per second over the elapsed time, to two decimals', () => {
  const state = updateTransactionRate(initialTransactionRateState, counters(1000), 0);
  expect(updateTransactionRate(state, counters(1302), 1500).perSecond).toBe(200);
  expect(updateTransactionRate(state, counters(1102), 3000).perSecond).toBe(33.33);
});

test('keeps the previous rate (initially null) if polled again before the statistics can have changed', () => {
  const first = updateTransactionRate(initialTransactionRateState, counters(1000), 0);
  const soon = updateTransactionRate(first, counters(1000), 250);
  expect(soon.perSecond).toBeNull();
  // Three of the 103 transactions in this second are paws-top's own queries.
  const second = updateTransactionRate(soon, counters(1103), 1000);
  expect(second.perSecond).toBe(100);
  expect(updateTransactionRate(second, counters(1103), 1300).perSecond).toBe(100);
});

test('after a statistics reset, the rate is null for one sample', () => {
  const state = updateTransactionRate(initialTransactionRateState, counters(1000), 0);
  const reset = updateTransactionRate(state, counters(3), 1000);
  expect(reset.perSecond).toBeNull();
  expect(updateTransactionRate(reset, counters(15), 2000).perSecond).toBe(10);
});

test('ignores a delayed statistics flush when computing the rate', () => {
  // Samples from a PostgreSQL 15 standby that a client checks for the primary role 20 times a second, then is promoted.
  const samples = [
    [0, 38, 3_137],
    [1_000, 48, 4_139],
    [2_000, 409, 23_467],
    [3_000, 420, 24_474],
  ] as const;
  let state = initialTransactionRateState;
  const rates = samples.map(([at, transactions, sessionMs]) => {
    state = updateTransactionRate(state, counters(transactions, sessionMs), at);
    return state.perSecond;
  });
  expect(rates).toEqual([null, 8, 8, 10]);
});

test('does not mistake a busy database with many sessions for a delayed flush', () => {
  const state = updateTransactionRate(initialTransactionRateState, counters(0, 0, 20), 0);
  expect(updateTransactionRate(state, counters(3_002, 24_000, 20), 1_000).perSecond).toBe(3_000);
  // Half of the sessions have ended and flushed their last second.
  expect(updateTransactionRate(state, counters(3_002, 24_000, 10), 1_000).perSecond).toBe(3_000);
});

test.each([
  ['28P01', 'password authentication failed for user "postgres"', 'unauthorized'],
  ['28000', 'no pg_hba.conf entry for host', 'unauthorized'],
  ['57P03', 'the database system is starting up', 'rejected'],
  ['53300', 'sorry, too many clients already', 'rejected'],
  ['3D000', 'database "nothing" does not exist', 'rejected'],
] as const)('classifies SQLSTATE %s (%s) as %s', async (code, text, kind) => {
  const server = await startRefusingServer(code, text);
  const probe = openPostgresProbe(accessTo(server.port, 'patroni'), 1000);
  await expect(probe.query()).rejects.toMatchObject({ kind, message: expect.stringContaining(text) });
  probe.close();
});

test('names the setting for a server without the database postgres', async () => {
  const server = await startRefusingServer('3D000', 'database "postgres" does not exist');
  const probe = openPostgresProbe(accessTo(server.port, 'patroni'), 1000);
  await expect(probe.query()).rejects.toThrow('services.NAME.postgres.database');
  probe.close();
});
