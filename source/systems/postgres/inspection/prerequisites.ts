/**
 * Collects what a healthy server will need after a restart or failover: its clock, passwords that will expire,
 * certificate files, external programs, and a working replication login.
 */
import { posix } from 'node:path';
import { fallbackOnStackError } from '../../../base/errors.ts';
import { arrayOrEmpty, numberOrNull, numberOrZero, recordOrEmpty, stringOrEmpty } from '../../../base/fields.ts';
import { parseConnectionString, toLibpqSettings } from '../../../config/connection-string.ts';
import type { LibpqSettings } from '../../../config/libpq-options.ts';
import { listCertificateFiles, measureClock, requirePrograms } from '../../clients/read-prerequisites.ts';
import { type PrerequisiteReader, probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import type { CertificateFile, Prerequisites, RequiredProgram } from '../../contract/diagnosis/prerequisites.ts';
import { providerSection } from '../probes/providers.ts';
import { querySections, type Sections } from '../probes/sections.ts';
import { withMonitoringClient } from '../query-once.ts';
import { type PostgresReader, postgresReaders, withPostgresReader } from '../reader.ts';
import { postgresServersIn } from '../servers.ts';
import { mayReadHbaRulesSql } from './hba.ts';
import { findReplicationLoginObstacle } from './replication-login.ts';
import { openServerFiles } from './server-files.ts';

type Settings = Readonly<Record<string, string>>;

/**
 * The queries, for PostgreSQL 12–18. pg_settings omits what the role may not see. `passwords` skips the roles of
 * HashiCorp Vault (`v-…`), which are replaced before they expire.
 */
const sections = {
  settings: `select json_object_agg(name, setting) as settings from pg_settings where name in ('data_directory', 'ssl',
    'ssl_cert_file', 'ssl_ca_file', 'primary_conninfo', 'archive_mode', 'archive_library', 'archive_command',
    'restore_command', 'recovery_end_command')`,
  privileges: `select ${mayReadHbaRulesSql} as may_read_hba, has_table_privilege('pg_authid', 'select') as may_read_verifiers,
    current_setting('is_superuser')::boolean as is_superuser`,
  passwords: `select json_agg(password) as passwords from (
    select quote_ident(rolname) as role, extract(epoch from rolvaliduntil) * 1000 as expires_at from pg_roles
    where not pg_is_in_recovery() and isfinite(rolvaliduntil) and rolvaliduntil > now() and rolname not like 'v-%'
      and oid in (select usesysid from pg_stat_activity) order by rolvaliduntil limit 5) as password`,
  provider: providerSection,
} satisfies Sections;

export const readServerPrerequisites: PrerequisiteReader = async (target, { snapshot, members, hasKnownProblem }) => {
  const { access } = target;
  const { system, name } = access.member;
  const polled = postgresServersIn(snapshot).find(
    (server) => server.name === name && server.container === access.member.container,
  );
  const { status, value } = polled?.reading ?? {};
  if (status !== 'ok' || value == null || !members.includes(target) || hasKnownProblem(system, name)) return {};

  const pollingSession = postgresReaders.find(access)?.connection;
  let hasTls = pollingSession?.isEncrypted?.() === true;
  const prerequisites = await withPostgresReader(access, async (client): Promise<Prerequisites> => {
    const { row } = await querySections(client, 'prerequisites', sections);
    const settings = recordOrEmpty(row.settings) as Settings;
    hasTls ||= settings.ssl === 'on';
    const clock = await measureClock(() => readTime(client));
    const passwords = arrayOrEmpty(row.passwords)
      .map(recordOrEmpty)
      .map((password) => ({ role: stringOrEmpty(password.role), expiresAt: numberOrZero(password.expires_at) }));
    // A managed service such as RDS, which has no container (`details`), looks after its own files and standbys.
    if (typeof row.provider === 'string' && target.details === null) return { clock, passwords };

    const conninfo = value.inRecovery ? parseConninfo(settings.primary_conninfo ?? '') : {};
    const privileges = { mayReadHba: row.may_read_hba === true, mayReadVerifiers: row.may_read_verifiers === true };
    // A delayed standby is not checked, because its copy of the roles is out of date.
    const obstacle =
      value.applyDelay === undefined ? await findReplicationLoginObstacle(client, target, conninfo, privileges) : null;

    return {
      clock,
      passwords,
      certificateFiles: listServerCertificates(settings, conninfo),
      programs: listServerPrograms(settings, value.inRecovery),
      findings: obstacle === null ? [] : [obstacle],
      ...(row.is_superuser === true && { files: openServerFiles(access) }),
    };
  });

  // A new connection shows the certificate that the server presents now, and that a standby still accepts logins. The
  // primary's logins are tested by `inspectLeader`.
  const needsLogin = hasTls || value.inRecovery;
  if (needsLogin && pollingSession != null)
    await withMonitoringClient(access, probeTimeoutMs, (client) => client.ready());
  return prerequisites;
};

async function readTime(client: PostgresReader): Promise<number | null> {
  const [row] = await client.query<{ at: unknown }>('select extract(epoch from clock_timestamp()) * 1000 as at');
  return numberOrNull(row?.at);
}

export function parseConninfo(text: string): LibpqSettings {
  try {
    return toLibpqSettings(parseConnectionString(text));
  } catch (error) {
    // PostgreSQL stores any text. With an invalid one the standby does not stream, which polling reports.
    return fallbackOnStackError({})(error);
  }
}

/** Relative paths begin at the data directory, which is the server's working directory. */
function listServerCertificates(settings: Settings, conninfo: LibpqSettings): readonly CertificateFile[] {
  const ofServer = { own: ['ssl_cert_file'], authorities: ['ssl_ca_file'] };
  const ofStandby = { own: ['sslcert'], authorities: ['sslrootcert'] };
  const files = [
    ...listCertificateFiles(settings.ssl === 'on' ? ofServer : {}, (name) => settings[name]),
    ...listCertificateFiles(conninfo.sslmode === 'disable' ? {} : ofStandby, (name) => conninfo[name]),
  ];
  const folder = settings.data_directory;
  if (folder === undefined) return files.filter(({ path }) => posix.isAbsolute(path));
  return files.map((file) => ({ ...file, path: posix.resolve(folder, file.path) }));
}

/** A command that the shell cannot find aborts recovery (PostgreSQL manual, restore_command and recovery_end_command). */
function listServerPrograms(settings: Settings, isStandby: boolean): readonly RequiredProgram[] {
  const usesArchiveCommand = settings.archive_mode !== 'off' && !settings.archive_library;
  const toArchive = requirePrograms(usesArchiveCommand ? settings.archive_command : null, {
    setting: 'archive_command',
    consequence: isStandby ? 'could not archive WAL after a promotion' : 'cannot archive WAL',
    blocksFailover: false,
  });
  const recoverySettings = isStandby ? ['restore_command', 'recovery_end_command'] : [];
  const toRecover = recoverySettings.flatMap((setting) =>
    requirePrograms(settings[setting], { setting, consequence: 'would crash in a failover', blocksFailover: true }),
  );
  return [...toArchive, ...toRecover];
}
