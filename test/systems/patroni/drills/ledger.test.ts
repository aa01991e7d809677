import { expect, onTestFinished, test } from 'vitest';
import { openLedger } from '../../../../source/ledger/ledgers.ts';
import type { Ledger } from '../../../../source/model/drills/ledger.ts';
import { type FakePostgresReply, startPostgres } from '../../../drills/fake-postgres.ts';
import { accessTo, type FakeServer, startServer } from '../../fake-server.ts';

async function ledgerOf({ port }: FakeServer, maxAttempts = 1): Promise<Ledger> {
  const access = [accessTo(port, 'patroni')];
  const ledger = await openLedger('patroni', { access, run: 'r1', perSecond: 50, timeoutMs: 300, maxAttempts });
  onTestFinished(() => ledger.close());
  ledger.start();
  return ledger;
}

const isWrite = (sql: string) => sql.includes('lo_from_bytea');
const written = { row: { writable: 't', written: 't' } } as const;
const primary = { row: { writable: 't' } } as const;
const standby = { row: { writable: 'f' } } as const;
/** Starts a fake primary that responds to every write in this way. */
const startPrimary = (reply: FakePostgresReply | 'hangs') => startPostgres((sql) => (isWrite(sql) ? reply : primary));

const first = (ledger: Ledger) => ledger.attempts()[0];

test('a write that succeeds is acknowledged', async () => {
  const statements: string[] = [];
  const server = await startPostgres((sql) => {
    statements.push(sql);
    return isWrite(sql) ? written : primary;
  });
  const ledger = await ledgerOf(server, 3);
  await expect.poll(() => ledger.counts()).toMatchObject({ attempted: 3, acked: 3 });
  expect(statements.filter(isWrite)).toHaveLength(3);
});

test.each([
  [
    'a cancelled wait for the standby',
    { severity: 'WARNING', code: '01000', text: 'canceling wait for synchronous replication due to user request' },
  ],
  ['any warning', { severity: 'ADVERTENCIA', code: '01000', text: 'algo' }],
] as const)('%s makes a successful write indeterminate', async (_, notice) => {
  const ledger = await ledgerOf(await startPrimary({ ...written, notice }));
  await expect.poll(() => first(ledger)).toMatchObject({ outcome: 'indeterminate', why: notice.text });
});

test('an informational notice does not make a write indeterminate', async () => {
  const ledger = await ledgerOf(
    await startPrimary({ ...written, notice: { severity: 'LOG', code: '00000', text: 'duration: 1 ms' } }),
  );
  await expect.poll(() => first(ledger)?.outcome).toBe('acked');
});

test.each([
  ['25006', 'cannot execute INSERT in a read-only transaction', 'failed'],
  ['42501', 'permission denied for function lo_from_bytea', 'failed'],
  ['57014', 'canceling statement due to user request', 'indeterminate'],
  ['53100', 'could not extend file', 'indeterminate'],
  ['40001', 'could not serialize access', 'indeterminate'],
] as const)('%s, %s: %s', async (code, text, outcome) => {
  const ledger = await ledgerOf(await startPrimary({ error: { code, text } }));
  await expect.poll(() => first(ledger)).toMatchObject({ outcome, why: `${text} (${code})` });
});

test.each<[string, FakePostgresReply | 'hangs']>([
  ['closes the connection', { ends: true }],
  ['is shut down', { error: { severity: 'FATAL', code: '57P01', text: 'terminating connection' }, ends: true }],
  ['hangs', 'hangs'],
])('a write is indeterminate if the server %s while handling it', async (_, reply) => {
  const ledger = await ledgerOf(await startPrimary(reply));
  await expect.poll(() => first(ledger)?.outcome).toBe('indeterminate');
  expect(ledger.counts()).toMatchObject({ acked: 0, failed: 0 });
});

test.each([
  ['57P03', 'the database system is starting up'],
  ['53300', 'sorry, too many clients already'],
])('a write fails as not sent if the primary refuses the connection with %s', async (code, text) => {
  let refuses = false;
  const server = await startPostgres(
    (sql) => (isWrite(sql) ? written : primary),
    () => (refuses ? { code, text } : null),
  );
  const ledger = await ledgerOf(server, 500);
  await expect.poll(() => ledger.counts().acked).toBeGreaterThan(1);
  refuses = true;
  server.drop();
  await expect.poll(() => ledger.attempts().at(-1)).toMatchObject({ outcome: 'failed', why: `not sent: ${text}` });
});

test('a write fails as not sent if the primary accepts the connection and hangs, as a paused one does', async () => {
  const frozen = await startServer(() => undefined);
  const ledger = await ledgerOf(frozen, 10);
  ledger.forceWrites('patroni1');
  await expect
    .poll(() => first(ledger))
    .toMatchObject({ outcome: 'failed', isToOldPrimary: true, why: expect.stringMatching(/^not sent/) });
});

test('polls a standby over one connection and writes to it once it is promoted', async () => {
  let promoted = false;
  const server = await startPostgres((sql) => (isWrite(sql) ? written : promoted ? primary : standby));
  const ledger = await ledgerOf(server, 2);
  await expect.poll(server.open).toBe(1);
  promoted = true;
  await expect.poll(() => ledger.counts().acked).toBe(2);
  expect(server.connects()).toBeLessThanOrEqual(2); // the second connection is reserved for a client with a long timeout
});
