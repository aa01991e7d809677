/**
 * Checks whether a standby could log in to replicate again, as it must after a failover. Roles are replicated, so the
 * standby's own catalogs have the answer. No login is attempted, because a rejection is logged and may lock the role.
 */

import { fallbackOnStackError } from '../../../base/errors.ts';
import { stringOrEmpty } from '../../../base/fields.ts';
import { listLibpqServers } from '../../../config/connection-string.ts';
import type { LibpqSettings } from '../../../config/libpq-options.ts';
import type { Finding } from '../../../model/finding.ts';
import { createObstacle } from '../../../model/member-reasons.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import { parsePasswordFile } from '../libpq.ts';
import { querySections, toJsonLiteral } from '../probes/sections.ts';
import type { PostgresReader } from '../reader.ts';
import { needsReplicationPassword, readHbaRules } from './hba.ts';
import { matchesVerifier, verifierSql } from './stored-password.ts';

export type Privileges = { readonly mayReadHba: boolean; readonly mayReadVerifiers: boolean };

const roleSql = (role: string): string => `select quote_ident(rolname) as quoted, rolcanlogin as can_log_in,
  rolreplication or rolsuper as can_replicate, rolvaliduntil < now() as has_expired from pg_roles where rolname = ${role}`;

/** Reads the password from `conninfo` or Patroni's passfile. The file is read from the container, never over SQL. */
async function findPassword({ platform, details }: ExaminedMember, conninfo: LibpqSettings): Promise<string | null> {
  const { password, passfile, user = '' } = conninfo;
  if (password) return password;
  if (details === null || !passfile?.startsWith('/')) return null;

  const text = await platform.readFile?.(details.container.id, passfile).catch(fallbackOnStackError(null));
  const [primary] = listLibpqServers(conninfo);
  const { host = '', name = host, port = 5_432 } = primary ?? {};
  const lookUpPassword = parsePasswordFile(text ?? '');
  return lookUpPassword(name, port, 'replication', user) ?? null;
}

/** `conninfo` is the standby's primary_conninfo. @throws StackError, or pg's error */
export async function findReplicationLoginObstacle(
  client: PostgresReader,
  target: ExaminedMember,
  conninfo: LibpqSettings,
  privileges: Privileges,
): Promise<Finding | null> {
  const problem = await findReplicationLoginProblem(client, target, conninfo, privileges);
  if (problem === null || problem === 'unproven') return null;

  const { system, name } = target.access.member;
  const text = `could not log in to replicate after a failover or restart: ${problem.why}`;
  return createObstacle(system, name, text, problem.fix);
}

type LoginProblem = { readonly why: string; readonly fix: string };

const toProblem = (why: string, fix: string): LoginProblem => ({ why, fix });

/**
 * Judges the login of the standby `target` by the catalogs of the server that `client` is connected to. Returns null if
 * its password matches, and `unproven` if there is no problem to see, but the password was not compared.
 */
export async function findReplicationLoginProblem(
  client: PostgresReader,
  target: ExaminedMember,
  conninfo: LibpqSettings,
  { mayReadHba, mayReadVerifiers }: Privileges,
): Promise<LoginProblem | 'unproven' | null> {
  const { user } = conninfo;
  if (!user) return 'unproven';

  // `#>> '{}'` converts the JSON string to SQL text.
  const role = `${toJsonLiteral(user)} #>> '{}'`;
  const { row, refusals } = await querySections(client, 'replication-login', {
    role: roleSql(role),
    ...(mayReadVerifiers && { verifier: verifierSql(role) }),
  });
  if (refusals.role !== undefined) return 'unproven';

  const quoted = stringOrEmpty(row.quoted);
  if (quoted === '') return toProblem(`the role ${user} does not exist`, 'Create it with LOGIN and REPLICATION.');
  if (row.can_log_in !== true || row.can_replicate !== true)
    return toProblem(`the role ${user} lacks LOGIN or REPLICATION`, `Run: ALTER ROLE ${quoted} LOGIN REPLICATION`);

  const rules = mayReadHba ? await readHbaRules(client) : null;
  if (rules === null || !needsReplicationPassword(rules, user)) return 'unproven';
  if (row.has_expired === true)
    return toProblem(
      `the password of ${user} has expired`,
      `Run: ALTER ROLE ${quoted} VALID UNTIL '…' (with a later date)`,
    );

  const password = typeof row.digest === 'string' ? await findPassword(target, conninfo) : null;
  const isMatch = password ? await matchesVerifier(row, user, password) : null;
  if (isMatch === null) return 'unproven';
  if (isMatch) return null;

  return toProblem(
    `its replication password is no longer that of the role ${user}`,
    `Give the standbys the new password, or restore the old one in psql on the primary: \\password ${quoted}`,
  );
}
