/** Checks whether pg_basebackup on a standby would succeed, before the standby's data is deleted for it. */
import { fallbackOnStackError } from '../../../base/errors.ts';
import { numberOrNull, stringOrEmpty } from '../../../base/fields.ts';
import { clip, formatBytes } from '../../../base/format.ts';
import type { LibpqSettings } from '../../../config/libpq-options.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import type { CopyCheck } from '../../contract/data-rules.ts';
import { probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import { findSourceAddress } from '../../contract/diagnosis/links.ts';
import type { PostgresClient } from '../client.ts';
import { querySections, toJsonLiteral } from '../probes/sections.ts';
import { queryPostgresOnce, withMonitoringClient } from '../query-once.ts';
import { findHbaRejection, mayReadHbaRulesSql, readHbaRules } from './hba.ts';
import { parseConninfo } from './prerequisites.ts';
import { findReplicationLoginProblem } from './replication-login.ts';

export type BaseBackup = {
  readonly standby: ExaminedMember;
  /** The standby's data directory; null if it is unknown. */
  readonly directory: string | null;
  readonly primary: MemberAccess;
  /** The standby's application_name, and the address that it advertises. */
  readonly name: string;
  readonly host: string;
  /** How the standby connects to the primary. Without a user, its primary_conninfo supplies the login. */
  readonly conninfo: LibpqSettings;
  /** False if another program makes the copy, or if options change how many senders and slots it needs. */
  readonly hasDefaultOptions: boolean;
};

/** Returns the obstacle that would stop the backup, or else what could not be checked, worded to follow "whether". */
export async function checkBaseBackup(given: BaseBackup): Promise<CopyCheck> {
  const login = given.conninfo.user ? {} : await readPrimaryConninfo(given.standby.access);
  const backup = { ...given, conninfo: { ...login, ...given.conninfo } };
  const attempt = await connectFromStandby(backup);
  if (attempt.outcome === 'failed') return { obstacle: attempt.error };

  const catalogs = await checkPrimary(backup, attempt);
  if ('obstacle' in catalogs) return catalogs;
  const space = await checkSpace(backup);
  if ('obstacle' in space) return space;
  const route = attempt.outcome === 'not-tried' ? [`it can connect to ${backup.primary.member.name}`] : [];
  return { unknowns: [...route, ...catalogs.unknowns, ...space.unknowns] };
}

function checkPrimary(backup: BaseBackup, attempt: Attempt): Promise<CopyCheck> {
  const check = (client: PostgresClient) => checkCatalogs(client, backup, attempt);
  const unread = { unknowns: [describeLogin(backup)] };
  return withMonitoringClient(backup.primary, probeTimeoutMs, check).catch(fallbackOnStackError(unread));
}

const describeLogin = ({ primary }: BaseBackup): string => `${primary.member.name} would accept the replication login`;

/** Every cluster has two tablespaces. Any further one may be on another disk, whose free space is unknown. */
async function checkSpace({ standby, directory, primary }: BaseBackup): Promise<CopyCheck> {
  const unread = { unknowns: ['the disk has room for the copy'] };
  const roomBytes = directory === null ? null : await readRoomBytes(standby, directory);
  if (roomBytes === null) return unread;

  const sql = "select pg_tablespace_size('pg_default')::float8 as bytes, count(*) > 2 as has_others from pg_tablespace";
  const rows = await queryPostgresOnce(primary, sql, []).catch(fallbackOnStackError(null));
  const neededBytes = numberOrNull(rows?.[0]?.bytes);
  if (neededBytes === null) return unread;
  if (neededBytes <= roomBytes) return rows?.[0]?.has_others === true ? unread : { unknowns: [] };
  return {
    obstacle: `the copy needs ${formatBytes(neededBytes)}, and its disk has room for ${formatBytes(roomBytes)}`,
  };
}

/** Prints the free space and the directory's size. It prefers the apparent size, because the file system may compress. */
const roomScript = 'df -Pk "$1/base" && { du -skL --apparent-size "$1" 2>/dev/null || du -skL "$1"; }';

/** Returns the disk's free space plus that of the data that is deleted first; null if either is unknown. */
async function readRoomBytes({ platform, details }: ExaminedMember, directory: string): Promise<number | null> {
  if (details === null) return null;
  const running = platform.control?.command(details.container.id, ['sh', '-c', roomScript, 'sh', directory]);
  const result = await running?.catch(fallbackOnStackError(undefined));
  if (result?.exitCode !== 0) return null;

  // Such as "/dev/sda1 1000000 400000 600000 40% /data", and then "250000\t/data/pg". The sizes are in KiB.
  const freeKibibytes = /\s(\d+)\s+\d+%\s/.exec(result.output)?.[1];
  const usedKibibytes = /^(\d+)\t/m.exec(result.output)?.[1];
  if (freeKibibytes === undefined || usedKibibytes === undefined) return null;
  return (Number(freeKibibytes) + Number(usedKibibytes)) * 1_024;
}

async function readPrimaryConninfo(access: MemberAccess): Promise<LibpqSettings> {
  const sql = "select setting from pg_settings where name = 'primary_conninfo'";
  const rows = await queryPostgresOnce(access, sql, []).catch(fallbackOnStackError(null));
  return parseConninfo(stringOrEmpty(rows?.[0]?.setting));
}

type Attempt =
  | { readonly outcome: 'logged-in' | 'asked-for-password' | 'not-tried' }
  | { readonly outcome: 'failed'; readonly error: string };

/** The connection options that hold no secret, and so may appear in the process list. */
const publicOptions = ['host', 'port', 'user', 'sslmode', 'sslcert', 'sslkey', 'sslrootcert'];
/** psql's exit status if it could not connect (manual, "psql"). */
const connectionFailed = 2;

/**
 * Tries a replication connection from the standby's container, which tests DNS, the network, TLS and pg_hba.conf. No
 * password is passed, because it would show in the process list. If the server asks for one, it has admitted the
 * address, and it logs no error (auth.c, auth_failed).
 */
async function connectFromStandby({ standby: { platform, details }, conninfo }: BaseBackup): Promise<Attempt> {
  if (details === null || !conninfo.user || !conninfo.host || conninfo.sslpassword) return { outcome: 'not-tried' };

  const variables = publicOptions
    .filter((name) => conninfo[name])
    .map((name) => `PG${name.toUpperCase()}=${conninfo[name]}`);
  const environment = ['env', 'LC_ALL=C', 'PGPASSWORD=', 'PGPASSFILE=/nonexistent', ...variables];
  const psql = ['psql', '-Xw', '-c', 'IDENTIFY_SYSTEM', 'replication=true connect_timeout=3 application_name=paws-top'];
  const running = platform.control?.command(details.container.id, [...environment, ...psql]);
  const result = await running?.catch(fallbackOnStackError(undefined));
  if (result?.exitCode === 0) return { outcome: 'logged-in' };
  if (result?.output.includes('no password supplied')) return { outcome: 'asked-for-password' };
  // An error about a key or certificate file proves nothing, because psql may run as a different user than the server.
  if (result?.exitCode !== connectionFailed || /(?:key|certificate) file/.test(result.output))
    return { outcome: 'not-tried' };

  const [firstLine = ''] = result.output.trim().split('\n');
  const error = firstLine.split('FATAL:').at(-1) ?? '';
  return { outcome: 'failed', error: clip(error.replace(/^psql: (?:error: )?/, '').trim(), 200) };
}

/** Looks on the primary for what would stop the backup: pg_hba.conf, the role, or a lack of WAL senders or slots. */
async function checkCatalogs(client: PostgresClient, backup: BaseBackup, attempt: Attempt): Promise<CopyCheck> {
  const { standby, conninfo } = backup;
  const { row } = await querySections(client, 'base-backup', {
    privileges: `select ${mayReadHbaRulesSql} as may_read_hba, has_table_privilege('pg_authid', 'select') as may_read_verifiers`,
    senders: `select current_setting('max_wal_senders')::int - count(*)::int as free_senders from pg_stat_replication
      where application_name not in ('paws-top', ${toJsonLiteral(backup.name)} #>> '{}')`,
    slots:
      "select current_setting('max_replication_slots')::int - count(*)::int as free_slots from pg_replication_slots",
  });
  const privileges = { mayReadHba: row.may_read_hba === true, mayReadVerifiers: row.may_read_verifiers === true };

  if (attempt.outcome === 'not-tried' && privileges.mayReadHba && conninfo.user) {
    const rules = await readHbaRules(client);
    // Comparing the container with itself returns its address if it is on exactly one network.
    const address = (standby.details && findSourceAddress(standby.details, standby.details)) ?? backup.host;
    const rejection = rules && findHbaRejection(rules, { role: conninfo.user, database: null, address });
    if (rejection !== null) return { obstacle: rejection };
  }

  // `unproven` means that no problem shows, but that the password was not compared.
  const problem = await findReplicationLoginProblem(client, standby, conninfo, privileges);
  if (problem !== null && problem !== 'unproven') return { obstacle: problem.why };

  const capacity = checkCapacity(backup, numberOrNull(row.free_senders), numberOrNull(row.free_slots));
  if ('obstacle' in capacity) return capacity;
  const isLoginProven = problem === null || attempt.outcome === 'logged-in';
  return isLoginProven ? capacity : { unknowns: [describeLogin(backup), ...capacity.unknowns] };
}

/** pg_basebackup streams WAL on a second connection with a temporary slot (manual, "pg_basebackup", --wal-method and --slot). */
function checkCapacity(backup: BaseBackup, freeSenders: number | null, freeSlots: number | null): CopyCheck {
  const unchecked = { unknowns: [`${backup.primary.member.name} has enough WAL senders and replication slots`] };
  if (!backup.hasDefaultOptions) return unchecked;
  if (freeSenders !== null && freeSenders < 2)
    return { obstacle: `pg_basebackup needs 2 WAL senders, and max_wal_senders leaves ${freeSenders}` };
  if (freeSlots === 0)
    return { obstacle: 'pg_basebackup needs a replication slot, and max_replication_slots leaves none' };
  return freeSenders === null || freeSlots === null ? unchecked : { unknowns: [] };
}
