/**
 * Lists a server's open connections, so that an imitated failover can break those of applications and spare the rest.
 */
import type { MemberAccess } from '../../../model/access.ts';
import type { OpenConnections } from '../../contract/drills/single-server.ts';
import { withPostgresClient } from '../query-once.ts';

/** Selects applications' sessions in pg_stat_activity. Without pg_monitor, other roles' backend_type and port are null. */
export const isApplicationSessionSql = `application_name <> 'paws-top' and pid <> pg_backend_pid()
  and coalesce(backend_type, 'client backend') = 'client backend' and datid is not null and usesysid is not null`;

/** Lists the sessions. `totalOpened` reads pg_stat_database.sessions through JSON, so that it is null before PostgreSQL 14. */
const query = `select pid::text as id, client_port as "clientPort", (${isApplicationSessionSql}) as "isApplication",
  (select sum((to_jsonb(d) ->> 'sessions')::float8) from pg_stat_database d) as "totalOpened",
  current_setting('port')::int as port from pg_stat_activity`;

type Row = Readonly<{
  id: string;
  clientPort: number | null;
  isApplication: boolean;
  port: number;
  totalOpened: number | null;
}>;

const unixSocketPort = -1;
const timeoutMs = 5_000;

export async function listPostgresConnections(access: MemberAccess): Promise<OpenConnections> {
  const rows = await withPostgresClient(access, timeoutMs, (client) => client.query<Row>(query));
  const clients = rows.filter(({ isApplication }) => isApplication);
  const others = rows.filter(({ isApplication }) => !isApplication);

  return {
    port: rows[0]?.port ?? 0,
    totalOpened: rows[0]?.totalOpened ?? undefined,
    clients: clients.map(({ id, clientPort }) => ({ id, isTcp: clientPort !== unixSocketPort })),
    sparedPorts: others.map(({ clientPort }) => clientPort ?? 0).filter((port) => port > 0),
  };
}
