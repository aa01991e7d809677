/** Fetches the full text and the plan of a query that the user has selected in the list of sessions or statements. */
import { StackError } from '../../../base/errors.ts';
import { stringOrEmpty } from '../../../base/fields.ts';
import { redactPlan, redactSql, redactSqlError } from '../../../base/redact/sql.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { createPersistentProbe, formatMemberWithAddress } from '../../clients/connection.ts';
import { createProbeError, systemErrorCodeOf } from '../../clients/failures.ts';
import type { QueryExample } from '../../contract/statements.ts';
import { classifyPostgresError, openPostgresClient } from '../client.ts';
import { queryPostgresOnce } from '../query-once.ts';
import { truncatedQueryConditionSql } from './sessions.ts';

/**
 * Selects the full text of a query. $1 is the session's pid, $2 is the text from the session list, and $3 says whether
 * the list shortened it. If the session has moved on to another query, the result is $2. `cut` means that PostgreSQL
 * itself may have truncated the text.
 */
const fullStatementQuery = `
select statement, ${truncatedQueryConditionSql('statement')} as cut
from coalesce((select query from pg_stat_activity where pid = $1::int and $3::bool and starts_with(query, $2)), $2) as statement`;

/** Fetches the full text of a query that the list truncated. That works only until the session starts another query. */
async function fetchStatement(access: MemberAccess, { id, statement }: QueryExample) {
  const { text = '', partial = false } = statement ?? {};
  // An example from pg_stat_statements belongs to no session, so there is nothing more to fetch.
  if (id === '') return { text, truncationReason: partial ? 'the query is too long to read in full' : null };

  const [row] = await queryPostgresOnce(access, fullStatementQuery, [id, text, String(partial)]);
  const fullText = stringOrEmpty(row?.statement);
  if (row?.cut === true)
    return { text: fullText, truncationReason: 'PostgreSQL truncated the query (track_activity_query_size)' };
  return {
    text: fullText,
    truncationReason: partial && fullText === text ? 'the full query is no longer available' : null,
  };
}

export async function fetchFullQueryText(access: MemberAccess, session: QueryExample): Promise<string> {
  const { text, truncationReason } = await fetchStatement(access, session);
  if (truncationReason === null) return redactSql(text, false);
  return `${redactSql(text, true)}\n… ${truncationReason}`;
}

const lockNotAvailable = '55P03';

/** Matches the first keyword of a statement that has a plan, after any spaces, parentheses and comments. */
const plannable =
  /^(?:[\s(]|--.*\n|\/\*(?:(?!\*\/)[\s\S])*\*\/)*(select|insert|update|delete|merge|with|values|table)\b/i;
const sessionLimitsSql = `select set_config('lock_timeout', '300', true), set_config('statement_timeout', '2000', true),
  set_config('plan_cache_mode', 'force_generic_plan', true), set_config('role', $1, true)`;

/**
 * Returns the plan of a session's query without executing it. Runs as the session's user in a read-only transaction
 * that is never committed, with a short lock timeout. Parameter values are unknown, so the plan is generic.
 */
export async function explainSessionQuery(access: MemberAccess, session: QueryExample): Promise<string> {
  const { text, truncationReason } = await fetchStatement(access, session);
  if (truncationReason !== null) throw new StackError('rejected.truncated-query', truncationReason);
  if (!plannable.test(text))
    throw new StackError('rejected.no-plan', 'only queries that read or write rows have a plan');

  const { postgres, member } = access;
  const subject = formatMemberWithAddress(`Postgres on ${member.name}`, null);
  if (postgres === null) throw createProbeError('unreachable', subject);

  const probe = createPersistentProbe({
    subject,
    endpoint: postgres.endpoint,
    timeoutMs: 4_000,
    open: (to) => openPostgresClient(to, { ...postgres, database: session.database, isLogged: true }),
    async query(client) {
      // The transaction is left open, so that PgBouncer discards the session together with its prepared statement.
      await client.query('begin read only');
      await client.query(sessionLimitsSql, [session.user]);
      // A named statement uses the extended protocol, which rejects a second statement appended to the first.
      await client.query({ name: 'paws-top-explain', text: `prepare explained as ${text}` });

      const [row] = await client.query<{ length: number }>(
        "select cardinality(parameter_types) as length from pg_prepared_statements where name = 'explained'",
      );
      // EXECUTE needs a value for each parameter. A generic plan ignores the values, so nulls will do.
      const nulls = Array.from({ length: row?.length ?? 0 }, () => 'null');
      const parameters = nulls.length === 0 ? '' : `(${nulls.join()})`;
      const lines = await client.query<{ 'QUERY PLAN': string }>(`explain execute explained${parameters}`);
      return redactPlan(lines.map((line) => line['QUERY PLAN']).join('\n'), text);
    },
    classifyError(error) {
      if (error instanceof Error) error.message = redactSqlError(error.message, text);
      return systemErrorCodeOf(error) === lockNotAvailable
        ? new StackError('rejected.locked', 'cannot explain the query: EXPLAIN timed out waiting for a lock')
        : classifyPostgresError(error, subject);
    },
  });
  return probe.query().finally(() => probe.close());
}
