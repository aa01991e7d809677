import { StackError } from '../../base/errors.ts';
import { withRequestTimeout } from '../../base/timeout.ts';
import type { MemberAccess } from '../../model/access.ts';
import { formatMemberWithAddress } from '../clients/connection.ts';
import { noEndpointError, toSocketError } from '../clients/failures.ts';
import type { PostgresClient } from './client.ts';
import type { PeerAccess } from './login/monitoring-client.ts';
import { querySections, type Sections } from './probes/sections.ts';

/** Leaves the server's statement logging on for this connection: for actions, and for reading the logging settings. */
export const withLogging = (access: MemberAccess): MemberAccess => ({
  ...access,
  postgres: access.postgres && { ...access.postgres, isLogged: true },
});

export const inDatabase = (access: MemberAccess, database: string): MemberAccess & PeerAccess => ({
  ...access,
  postgres: access.postgres && { ...access.postgres, database },
  peerDatabase: database,
});

/**
 * Uses a new connection with the address and login that a client would use, and closes it afterwards.
 * @throws StackError
 */
export const withPostgresClient = <T>(
  { member, postgres }: MemberAccess,
  timeoutMs: number,
  use: (client: PostgresClient) => Promise<T>,
): Promise<T> => withMonitoringClient({ member, postgres }, timeoutMs, use);

/**
 * Like `withPostgresClient`, but may log in as a local superuser instead (see `openMonitoringClient`).
 * @throws StackError
 */
export async function withMonitoringClient<T>(
  access: Pick<MemberAccess, 'member' | 'postgres'> & PeerAccess,
  timeoutMs: number,
  use: (client: PostgresClient) => Promise<T>,
): Promise<T> {
  const { member, postgres } = access;
  const subject = formatMemberWithAddress(`Postgres on ${member.name}`, postgres?.endpoint ?? null);
  if (!postgres?.endpoint) throw noEndpointError(subject);

  const { classifyPostgresError } = await import('./client.ts');
  const { openMonitoringClient } = await import('./login/monitoring-client.ts');
  const client = openMonitoringClient(postgres.endpoint, postgres, access);
  try {
    return await withRequestTimeout(use(client), timeoutMs, subject);
  } catch (error) {
    if (error instanceof StackError) throw error;
    throw classifyPostgresError(error, subject) ?? toSocketError(subject, error);
  } finally {
    client.close();
  }
}

export const querySectionsOnce = (access: MemberAccess, name: string, sections: Sections) =>
  withMonitoringClient(access, 3_000, (client) => querySections(client, name, sections));

export const queryPostgresOnce = (access: MemberAccess, text: string, values: readonly string[]) =>
  withMonitoringClient(access, 3_000, (client) => client.query<Record<string, unknown>>(text, values));
