import type { FindingCode } from '../../../model/finding.ts';
import type { CrashCause } from '../../advice/restart-causes.ts';
import { postgresRiskyFixes } from '../../advice/risky-fixes/postgres.ts';
import { hasCode } from '../../contract/diagnosis/check.ts';
import type { Rule } from '../../contract/diagnosis/rule.ts';
import type { PostgresSystemName } from '../servers.ts';

type StreamFixes = Readonly<Record<'password' | 'hba' | 'removedWal' | 'diverged' | 'settings', CrashCause['fix']>>;

const postgresSource = 'postgresql.org: src/backend';

/** Known reasons why a standby cannot stream, recognised by the error that it logs on each attempt. */
export const streamCauses = (fixes: StreamFixes): readonly CrashCause[] => [
  {
    pattern: /certificate (?:has )?expired|certificate verify failed|alert (?:bad certificate|unknown ca)/,
    cause: 'a TLS certificate has expired or is not trusted',
    fix: "Renew the certificate of the replication user or of the server, and reload. To see a certificate's dates:\nopenssl x509 -noout -dates -in FILE",
    source: 'verified by experiment',
  },
  {
    pattern: /password authentication failed for user "([^"]+)"/,
    cause: 'the leader rejects the password of user $1',
    fix: fixes.password,
    source: `${postgresSource}/libpq/auth.c, auth_failed`,
  },
  {
    pattern: /no pg_hba\.conf entry for replication connection from host "([^"]+)"/,
    cause: 'pg_hba.conf on the leader has no entry for replication from $1',
    fix: fixes.hba,
    source: `${postgresSource}/libpq/auth.c, ClientAuthentication`,
  },
  {
    pattern: /pg_hba\.conf rejects replication connection for host "([^"]+)"/,
    cause: 'pg_hba.conf on the leader rejects replication from $1',
    fix: fixes.hba,
    source: `${postgresSource}/libpq/auth.c, ClientAuthentication`,
  },
  {
    pattern: /exceeds "?max_wal_senders/,
    cause: 'the leader has no free WAL sender (max_wal_senders)',
    fix: 'Raise max_wal_senders and restart, first on the standbys and then on the leader. Its pg_stat_replication shows what uses the senders.',
    source: `${postgresSource}/storage/lmgr/proc.c, InitProcess`,
  },
  {
    pattern: /requested WAL segment (\S+) has already been removed/,
    cause: 'the leader has already removed the next WAL segment ($1)',
    fix: fixes.removedWal,
    source: `${postgresSource}/access/transam/xlogutils.c`,
  },
  {
    pattern: /(?:new timeline \d+ forked off current database system timeline|is not in this server's history)/,
    cause: 'it has writes that the leader never received',
    fix: fixes.diverged,
    source: `${postgresSource}/access/transam/xlogrecovery.c, rescanLatestTimeLine; replication/walsender.c, StartReplication`,
  },
  {
    pattern: /(?:hot standby is not possible|recovery aborted) because of insufficient parameter settings/,
    cause: 'a setting such as max_connections is lower than on the leader',
    fix: fixes.settings,
    source: `${postgresSource}/access/transam/xlogrecovery.c, RecoveryRequiresIntParameter`,
  },
];

/** For servers that Patroni does not manage. */
export const plainStreamFixes: StreamFixes = {
  password: "Correct the password in the standby's primary_conninfo or password file, or change it on the primary.",
  hba: 'Allow replication from $1 in pg_hba, above any rule that rejects it, and reload.',
  removedWal: postgresRiskyFixes.rebuildStandby.advise,
  diverged: postgresRiskyFixes.rebuildStandby.advise,
  settings: "Raise the setting to the primary's value, and restart the standby.",
};

/** `codes` are those with which the verdict says that a standby does not stream. */
export const createStreamCheck = (system: PostgresSystemName, ...codes: readonly FindingCode[]): Rule => ({
  when: 'doctor',
  id: `${system}.stream`,
  what: 'every replica can stream from its leader',
  why: 'A replica that receives no WAL falls further behind and cannot take over, and its slot retains WAL on the leader.',
  source: 'postgresql.org/docs/current/warm-standby.html#STREAMING-REPLICATION',
  lists: hasCode(...codes),
  severity: 'bad',
});
