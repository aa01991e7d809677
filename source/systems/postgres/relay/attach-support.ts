/** What PostgreSQL is asked before a relay is attached to one of its clients. */
import type { MemberAccess } from '../../../model/access.ts';
import type { AttachSupport, KnownClient } from '../../contract/relay/attach-support.ts';
import { findHbaRejection, type HbaRule, mayReadHbaRulesSql, readHbaRules } from '../inspection/hba.ts';
import { isPostgresWritable } from '../markers.ts';
import { withMonitoringClient, withPostgresClient } from '../query-once.ts';
import { harmlessNamesSql } from './effect.ts';
import { PostgresRowReader } from './rows/reader.ts';

const timeoutMs = 5_000;
/** These identify the process that connects, which would be the relay. */
const unrelayableMethods = ['cert', 'ident'];

const clientSql = `select ${mayReadHbaRulesSql} as may_read_hba, exists (
  select from pg_stat_activity join pg_stat_ssl using (pid)
  where host(client_addr) = any (string_to_array($1, ' ')) and client_dn is not null) as has_certificate`;

/** Whether pg_hba.conf admits one of the client's logins, but not from a relay at the same address. */
export function rejectsOnlyRelay(rules: readonly HbaRule[], { addresses, logins }: KnownClient): boolean {
  const forRelay = rules.map((rule) =>
    unrelayableMethods.includes(rule.auth_method) ? { ...rule, auth_method: 'reject' } : rule,
  );
  return logins
    .flatMap(({ user, database }) =>
      addresses.map((address) => ({ role: user ?? '', database: database ?? user ?? '', address })),
    )
    .some((client) => findHbaRejection(rules, client) === null && findHbaRejection(forRelay, client) !== null);
}

/** Points `access` at the client's database, if that is known, because each has its own functions and tables. */
function withClientDatabase(access: MemberAccess, { logins }: KnownClient): MemberAccess {
  const database = logins.find((login) => login.database)?.database;
  return access.postgres && database ? { ...access, postgres: { ...access.postgres, database } } : access;
}

export const postgresAttachSupport: AttachSupport = {
  findObstacle: (access, client) =>
    withMonitoringClient(access, timeoutMs, async (server) => {
      const { name } = access.member;
      const [row] = await server.query<Record<string, boolean>>(clientSql, [client.addresses.join(' ')]);
      if (row?.has_certificate)
        return {
          code: 'precondition.attach-tls',
          why: `it shows ${name} a client certificate, which the relay does not have`,
        };

      const rules = row?.may_read_hba ? await readHbaRules(server) : null;
      if (rules === null || !rejectsOnlyRelay(rules, client)) return null;
      return {
        code: 'precondition.attach-hba',
        why: `pg_hba.conf of ${name} admits it only by cert or ident, which would reject the relay`,
      };
    }),

  /** Returns a factory for the reader of changed rows; null for a standby, which shows writes late. */
  async findRowSource(access, client) {
    const databaseAccess = withClientDatabase(access, client);
    const isWritable = await withPostgresClient(databaseAccess, timeoutMs, isPostgresWritable);
    return isWritable ? () => new PostgresRowReader(databaseAccess) : null;
  },

  /** Lists the functions and keywords that cannot change a table, so that the relay can tell reads from writes. */
  async readFacts(access, client) {
    const rows = await withMonitoringClient(withClientDatabase(access, client), timeoutMs, (server) =>
      server.query<{ name: string }>(harmlessNamesSql),
    );
    return rows.map(({ name }) => name);
  },
};
