import { clip } from '../../../base/format.ts';
import type { DoctorFacts } from '../../../doctor/facts-types.ts';
import type { Check, CheckProblem } from '../../kit/check.ts';
import { nonStreamingReplicas } from '../../kit/facts-logs.ts';
import type { RestartCause } from '../../kit/restart-causes.ts';
import { findRestartCause } from '../../kit/restart-causes.ts';

const postgresSource = 'postgresql.org: src/backend';

/** Known reasons why a standby cannot stream, recognised by the error that it logs on each attempt. */
const streamCauses: readonly RestartCause[] = [
  {
    pattern: /password authentication failed for user "([^"]+)"/,
    cause: 'its leader refuses the password of $1',
    mend: 'Give it back the one that the containers have, in psql at the leader (`E` on the screen). Leave "Reinitialise": it would drop the data first and then be refused likewise.\n\\getenv it PATRONI_REPLICATION_PASSWORD \\\\ alter role "$1" password :\'it\';',
    source: `${postgresSource}/libpq/auth.c, auth_failed`,
  },
  {
    pattern: /no pg_hba\.conf entry for replication connection from host "([^"]+)"/,
    cause: 'pg_hba.conf of its leader has no entry for replication from $1',
    mend: 'patronictl edit-config: an entry for replication in postgresql.pg_hba. Leave "Reinitialise": it needs that entry too.',
    source: `${postgresSource}/libpq/auth.c, ClientAuthentication`,
  },
  {
    pattern: /requested WAL segment (\S+) has already been removed/,
    cause: 'its leader has removed the WAL that it needs next ($1)',
    mend: 'Copy it anew: the action "Reinitialise", or patronictl reinit CLUSTER MEMBER.',
    source: `${postgresSource}/access/transam/xlogutils.c`,
  },
  {
    pattern: /(?:new timeline \d+ forked off current database system timeline|is not in this server's history)/,
    cause: 'it has writes that its leader never had',
    mend: 'Patroni rewinds it where use_pg_rewind is on; else copy it anew: the action "Reinitialise".',
    source: `${postgresSource}/access/transam/xlogrecovery.c, rescanLatestTimeLine; replication/walsender.c, StartReplication`,
  },
  {
    pattern: /(?:hot standby is not possible|recovery aborted) because of insufficient parameter settings/,
    cause: 'its leader has settings that need more than it has (max_connections and the like)',
    mend: 'Restart it: the action "Restart (pending only)", or patronictl restart CLUSTER --pending.',
    source: `${postgresSource}/access/transam/xlogrecovery.c, RecoveryRequiresIntParameter`,
  },
];

/** Finds replicas that are running but not streaming, and takes the reason from their log. */
export const patroniStreamChecks: readonly Check[] = [
  {
    id: 'patroni.stream',
    area: 'patroni',
    what: 'every replica can stream from its leader',
    why: 'A replica that gets nothing falls behind for good, cannot take over, and its slot keeps WAL on the leader.',
    mend: 'Read its log: paws-top logs SERVICE.',
    source: 'postgresql.org/docs/current/warm-standby.html#STREAMING-REPLICATION',
    find: findStreamingFailures,
  },
];

/** Reports only replicas with a known cause, because the verdict already covers the others. */
function findStreamingFailures({ seen, lastLines }: DoctorFacts): readonly CheckProblem[] {
  return nonStreamingReplicas(seen).flatMap((row) =>
    diagnoseFromLog(row, 'it cannot stream', { lastLines, causes: streamCauses }),
  );
}

/** Returns a problem if the replica's last log lines match a known cause of broken replication. */
export function diagnoseFromLog(
  { name, container }: { readonly name: string; readonly container: string | null },
  summary: string,
  { lastLines, causes }: Pick<DoctorFacts, 'lastLines'> & { readonly causes: readonly RestartCause[] },
): readonly CheckProblem[] {
  const found = findRestartCause(lastLines[container ?? ''] ?? [], causes);
  if (found === null) return [];
  const { cause, mend, line } = found;
  return [
    { level: 'bad', subject: name, text: `${summary}: ${cause}`, how: `it said: ${clip(line.trim(), 200)}`, mend },
  ];
}
