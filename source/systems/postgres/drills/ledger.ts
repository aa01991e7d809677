/**
 * The ledger holds a drill's test writes, which are read back afterwards to find lost ones. In PostgreSQL, each write
 * is a marker: a large object of a few bytes. With `measure --table`, it is a row.
 */
import { StackError } from '../../../base/errors.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ConnectionPurpose } from '../../clients/connection-budget.ts';
import { noEndpointError } from '../../clients/failures.ts';
import {
  finalReadTimeoutMs,
  type LedgerConnection,
  type LedgerStore,
  ledgerRequestTimeoutMs,
  requireLedgerMemberAccess,
} from '../../contract/drills/ledger-store.ts';
import { openPostgresClient, type PostgresClient } from '../client.ts';
import { isPostgresWritable } from '../markers.ts';
import { withLogging, withPostgresClient } from '../query-once.ts';
import { readDurability } from './durability.ts';
import { createMarkerStorage } from './marker-storage.ts';
import { confirmWrite, type TestWriter, type TestWriteStorage } from './storage.ts';

type Work<T> = (client: PostgresClient) => Promise<T>;

/** Extends the timeout of the clean-up for each test write that it must remove. */
const cleanMsPerWrite = 10;

/**
 * Opens the ledger on the given members. `runId` tells this run's test writes from those of others. `withClient`
 * supplies the connection for every request except the test writes.
 */
export function openPostgresLedgerStore(
  access: readonly MemberAccess[],
  runId: string,
  storage: TestWriteStorage = createMarkerStorage(runId),
  withClient = withPostgresClient,
) {
  /** Runs `work` on a member; resolves with null instead if the member is not writable. */
  const onPrimary = <T>(member: MemberAccess, work: Work<T>, timeoutMs = ledgerRequestTimeoutMs) =>
    withClient(withLogging(member), timeoutMs, async (client) =>
      (await isPostgresWritable(client)) ? work(client) : null,
    );
  /** Runs `work` on the first writable member, trying them in list order. */
  const onAnyPrimary = async <T>(work: Work<T>, timeoutMs?: number): Promise<T> => {
    let lastError: unknown = null;
    for (const memberAccess of access) {
      try {
        // The wrapper object tells a null from `work` apart from the null that means "not writable".
        const result = await onPrimary(memberAccess, async (client) => ({ value: await work(client) }), timeoutMs);
        if (result !== null) return result.value;
      } catch (error) {
        lastError = error;
      }
    }
    throw lastError ?? new StackError('rejected.not-writable', 'no PostgreSQL server accepts writes');
  };

  async function readIds(client: PostgresClient): Promise<ReadonlySet<string>> {
    const ids = await storage.list(client);
    // One more commit waits until the listed writes are as durable as the server's settings guarantee.
    await confirmWrite(storage.openWriter(client), 'could not confirm that the test writes are durable');
    return new Set(ids);
  }

  const store: Omit<LedgerStore, 'system'> = {
    isMultiWriter: false,
    connect: (member) =>
      toLedgerConnection(openMemberPostgresClient(requireLedgerMemberAccess(access, member)), storage),
    prepare: () =>
      onAnyPrimary(async (client) => {
        await storage.prepare(client);
        await confirmWrite(storage.openWriter(client), 'cannot send test writes to PostgreSQL');
      }),
    database: () =>
      onAnyPrimary(async (client) => {
        const [row] = await client.query<{ name: string }>('select current_database() as name');
        return row?.name;
      }),
    async read(member) {
      const memberAccess = requireLedgerMemberAccess(access, member);
      const ids = await onPrimary(memberAccess, readIds, finalReadTimeoutMs);
      if (ids === null) throw new StackError('rejected.not-writable', `Postgres on ${member} is not writable`);
      return ids;
    },
    explainMissing: (member, isOldestMissing) =>
      withClient(requireLedgerMemberAccess(access, member), ledgerRequestTimeoutMs, (client) =>
        storage.explainMissing(client, isOldestMissing),
      ),
    durability: async () => (await onAnyPrimary(readDurability)).description,
    async clean() {
      const remaining = await onAnyPrimary(storage.list, finalReadTimeoutMs);
      const timeoutMs = ledgerRequestTimeoutMs + remaining.length * cleanMsPerWrite;
      await onAnyPrimary(async (client) => {
        await storage.remove(client);
        const { length } = await storage.list(client);
        if (length > 0) throw new StackError('rejected.cleanup', `test writes left after the clean-up: ${length}`);
      }, timeoutMs);
    },
  };
  return { ...store, assessDurability: () => onAnyPrimary(readDurability) };
}

export function openMemberPostgresClient(
  { member, postgres }: MemberAccess,
  purpose: ConnectionPurpose = 'ledger',
): PostgresClient {
  if (postgres?.endpoint) return openPostgresClient(postgres.endpoint, { ...postgres, purpose });
  throw noEndpointError(`Postgres on ${member.name}`);
}

export function toLedgerConnection(client: PostgresClient, storage: TestWriteStorage): LedgerConnection & TestWriter {
  return {
    ...storage.openWriter(client),
    check: () => isPostgresWritable(client),
    heldBack: () => client.heldBack?.(),
    isDead: () => client.isDead?.() ?? false,
    close: () => client.close(),
  };
}
