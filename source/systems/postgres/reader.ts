/** Lets the inspection and the doctor read through the session that polls a server, which saves them a login each. */
import type { MemberAccess } from '../../model/access.ts';
import { MemberReaders, openMemberReads } from '../clients/member-reader.ts';
import { probeTimeoutMs } from '../contract/diagnosis/inspection.ts';
import type { PostgresClient } from './client.ts';
import { withMonitoringClient } from './query-once.ts';

/** The statements of a reader must change nothing that outlasts their transaction, because the session is shared. */
export type PostgresReader = Pick<PostgresClient, 'query' | 'target'> & {
  /** Like `query`, but may return a recent answer to the same statement without asking the server. */
  readonly recall?: PostgresClient['query'];
};

/** The session that polls a server. */
export type SharedSession = PostgresClient & {
  /** In monotonic ms. */
  readonly openedAt: number;
  /** The session is in another database than the usual one, which is locked. */
  readonly isOnDetour: boolean;
  /** Keeps a statement out of the member's transaction rate. */
  countOwnQuery(): void;
};

export const postgresReaders = new MemberReaders<SharedSession>();

type ReaderOptions = {
  readonly timeoutMs?: number;
  /** Says whether the polls' session will do. Otherwise, the reads get a new one. */
  readonly accepts?: (session: SharedSession) => boolean;
};

/** Reads through the polling session if possible, so it does not prove that a new login works. @throws StackError */
export function withPostgresReader<T>(
  access: MemberAccess,
  use: (reader: PostgresReader) => Promise<T>,
  { timeoutMs = probeTimeoutMs, accepts = () => true }: ReaderOptions = {},
): Promise<T> {
  // The client connects only if a statement is sent through it.
  return withMonitoringClient(access, timeoutMs, (ownClient) => {
    const reader = postgresReaders.find(access);
    const session = reader?.connection;
    const shared = session != null && !session.isOnDetour && accepts(session) ? session : null;
    const reads = openMemberReads<PostgresClient>(shared && reader, () => ownClient);

    const createQuery =
      (mayBeRecalled: boolean): PostgresClient['query'] =>
      (statement, values) =>
        reads.read({
          key: JSON.stringify([statement, values]),
          mayBeRecalled,
          send(client) {
            if (client === shared) shared.countOwnQuery();
            return client.query(statement, values);
          },
        });

    return use({
      get target() {
        return (shared ?? ownClient).target;
      },
      query: createQuery(false),
      recall: createQuery(true),
    });
  });
}

/** Returns the rows of one statement. @throws StackError */
export const readPostgresRows = <Row>(access: MemberAccess, sql: string, values: readonly string[] = []) =>
  withPostgresReader(access, (reader) => reader.query<Row>(sql, values));
