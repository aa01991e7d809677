import type { CheckProblem, DoctorCheck } from '../../kit/check.ts';
import type { DoctorFacts } from '../../kit/doctor-facts.ts';
import { diagnoseReplicationFromLog } from '../../kit/facts-state.ts';
import type { CrashCause } from '../../kit/restart-causes.ts';
import type { PatroniRow } from '../types.ts';

const postgresSource = 'postgresql.org: src/backend';

/** Known reasons why a standby cannot stream, recognised by the error that it logs on each attempt. */
const streamCauses: readonly CrashCause[] = [
  {
    pattern: /password authentication failed for user "([^"]+)"/,
    cause: 'the leader rejects the password of user $1',
    fix: 'Reset the password to the one that the containers use, in psql on the leader (key `E`). Do not use "Reinitialise": it would delete the data and then fail to log in too.\n\\getenv it PATRONI_REPLICATION_PASSWORD \\\\ alter role "$1" password :\'it\';',
    source: `${postgresSource}/libpq/auth.c, auth_failed`,
  },
  {
    pattern: /no pg_hba\.conf entry for replication connection from host "([^"]+)"/,
    cause: 'pg_hba.conf on the leader has no entry for replication from $1',
    fix: 'Add a replication entry to postgresql.pg_hba with patronictl edit-config. "Reinitialise" does not help: it needs that entry too.',
    source: `${postgresSource}/libpq/auth.c, ClientAuthentication`,
  },
  {
    pattern: /requested WAL segment (\S+) has already been removed/,
    cause: 'the leader has already removed the next WAL segment ($1)',
    fix: 'Rebuild the replica with the action "Reinitialise", or with patronictl reinit CLUSTER MEMBER.',
    source: `${postgresSource}/access/transam/xlogutils.c`,
  },
  {
    pattern: /(?:new timeline \d+ forked off current database system timeline|is not in this server's history)/,
    cause: 'it has writes that the leader never received',
    fix: 'Patroni rewinds the replica if use_pg_rewind is on. Otherwise rebuild it with the action "Reinitialise".',
    source: `${postgresSource}/access/transam/xlogrecovery.c, rescanLatestTimeLine; replication/walsender.c, StartReplication`,
  },
  {
    pattern: /(?:hot standby is not possible|recovery aborted) because of insufficient parameter settings/,
    cause: 'a setting such as max_connections is lower than on the leader',
    fix: 'Restart the replica with the action "Restart pending", or with patronictl restart CLUSTER --pending.',
    source: `${postgresSource}/access/transam/xlogrecovery.c, RecoveryRequiresIntParameter`,
  },
];

export const patroniReplicationChecks: readonly DoctorCheck[] = [
  {
    id: 'patroni.stream',
    area: 'patroni',
    what: 'every replica can stream from its leader',
    why: 'A replica that receives no WAL falls further behind and cannot take over, and its slot retains WAL on the leader.',
    fix: 'Read the log of the replica: paws-top logs SERVICE.',
    source: 'postgresql.org/docs/current/warm-standby.html#STREAMING-REPLICATION',
    find: findStreamingFailures,
  },
];

/** Reports only replicas with a known cause, because the verdict already covers the others. */
function findStreamingFailures({ stackState, lastLogLines }: DoctorFacts): readonly CheckProblem[] {
  return nonStreamingReplicas(stackState).flatMap((row) =>
    diagnoseReplicationFromLog(row, 'the replica cannot stream', { lastLogLines, causes: streamCauses }),
  );
}

/** Returns the Patroni replicas that respond but are not streaming from their leader. */
export const nonStreamingReplicas = (stackState: DoctorFacts['stackState']): readonly PatroniRow[] =>
  (stackState?.report.patroni?.members ?? []).filter(
    ({ name, role, state, reading }) =>
      reading === 'ok' && name !== stackState?.report.patroni?.leader && role !== null && state !== 'streaming',
  );
