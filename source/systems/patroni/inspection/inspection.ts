/** Extends PostgreSQL's inspection (the checks that are too expensive for every poll) with what Patroni adds. */

import type { SystemInspection } from '../../contract/diagnosis/inspection.ts';
import { loadPostgresInspection } from '../../postgres/index.ts';
import { fetchPatroniJson } from '../actions/rest.ts';
import { readPatroniDataDirectory } from '../data.ts';
import { emptyCandidatesRule } from '../diagnosis/empty-candidates.ts';
import { emptyClusterRule } from '../diagnosis/empty-cluster.ts';
import { etcdApiRule } from '../diagnosis/etcd-api.ts';
import { etcdAddressRule, leaderAddressRule, sharedNameRule } from '../diagnosis/identity.ts';
import { patroniStreamCauses, replicationRules } from '../diagnosis/replication.ts';
import { settingRules } from '../diagnosis/settings.ts';
import { hasNofailoverTag } from '../failover-candidates.ts';
import { readPatroniPrerequisites } from './prerequisites.ts';

const { createPostgresInspection, postgresLogRules } = await loadPostgresInspection();

const postgresInspection = createPostgresInspection({
  system: 'patroni',
  standbyNames: ({ patroni }) =>
    (patroni ?? []).map(({ reading }) => reading.value?.name).filter((name) => name != null),
  /** Lists the replicas that could be promoted, as far as polling shows. The inspection then looks for their obstacles. */
  candidates(leader, { snapshot, clustersOf, hasKnownProblem, unchecked }) {
    const rows = clustersOf('patroni').find((cluster) => cluster.leader === leader)?.members ?? [];
    const names = rows
      .filter((row) => row.name !== leader && !hasNofailoverTag(row) && !hasKnownProblem('patroni', row.name))
      .map(({ name }) => name);
    const { settings } = snapshot.patroni?.find(({ name }) => name === leader)?.reading.value ?? {};
    if (settings?.hasPrePromote && names.length > 0)
      unchecked.add('whether the pre_promote script allows a promotion: only a drill can test that');
    return names;
  },
});

/** Combines patterns, with the flags of the first. */
const either = (first: RegExp, ...others: readonly RegExp[]): RegExp =>
  new RegExp([first, ...others].map(({ source }) => source).join('|'), first.flags);

export const patroniInspection: SystemInspection = {
  ...postgresInspection,
  rules: [
    ...settingRules,
    ...replicationRules,
    sharedNameRule,
    emptyClusterRule,
    emptyCandidatesRule,
    etcdApiRule,
    etcdAddressRule,
    leaderAddressRule,
  ],
  verdictCheckId: 'patroni.writes',
  prerequisites: [...postgresInspection.prerequisites, readPatroniPrerequisites],
  dataDirectory: readPatroniDataDirectory,
  needsDiskForWrites: true,
  // The shared settings are Patroni's dynamic configuration, without maintenance mode.
  async readSettings(leader) {
    const [serverSettings, { pause: _, ...config }] = await Promise.all([
      postgresInspection.readSettings(leader),
      fetchPatroniJson(leader, '/config'),
    ]);
    return { ...serverSettings, shared: config };
  },
  // Gives a deadline to each finding that should end by itself during a failover. Each step takes one or two cycles of
  // Patroni's loop, and a cycle may spend up to retry_timeout waiting for the DCS (the store, such as etcd).
  steps(snapshot) {
    const settings = snapshot.patroni?.map(({ reading }) => reading.value?.settings).find((read) => read != null);
    if (settings == null) return {};

    const deadlineMs = 2 * settings.loopWaitMs + settings.retryTimeoutMs;
    const advice = "run `paws-top logs` to see each member's decisions";
    return {
      'patroni.leader-down': { name: 'the expiry of the lease', deadlineMs: settings.ttlMs + deadlineMs, advice },
      'patroni.no-leader': { name: 'the election', deadlineMs, advice },
      'patroni.no-sync-standby': {
        name: 'choosing a sync standby',
        deadlineMs,
        advice: 'check maximum_lag_on_syncnode and the nosync tags',
      },
    };
  },
  // Patterns that classify log lines. Lines that match `unrelated` never explain a failure.
  log: {
    unrelated: either(postgresLogRules.unrelated, /Could not (?:activate Linux watchdog|take out TTL lock)/),
    events: postgresLogRules.events,
    recovered: postgresLogRules.recovered,
    recurringCauses: postgresLogRules.recurringCauses,
    knownCauses: [
      {
        pattern: /ApiException: \(403\)/,
        cause: 'the Kubernetes API denies its requests',
        fix: "Restore the Role and the RoleBinding of Patroni's service account: kubectl get role,rolebinding",
        source: 'patroni/dcs/kubernetes.py, "Permission denied"',
      },
      ...patroniStreamCauses,
    ],
    // Lines that are problems despite their low log level, such as `INFO: ... [Errno 111]`.
    alsoProblems: either(postgresLogRules.alsoProblems, /INFO: .*\[Errno \d+\]/),
    // Lines that also occur in a healthy cluster.
    noise: either(
      postgresLogRules.noise,
      // Health checks, such as HAProxy's, reset their connections.
      /Exception happened during processing of request/,
      /Traceback \(most recent|^[\w.]+(?:Error|Exception)\b|Loop time exceeded/,
    ),
    // Detects a replica whose base backup keeps starting over (patroni/ha.py, clone).
    attempt: {
      pattern: /failed to bootstrap from (?:leader|replica|remote member) '?([^'\s]*)/,
      end: /INFO: bootstrapped /,
      name: 'failed base backups',
      fix: "Read the error of pg_basebackup in the member's log. Check its disk space, the replication login, and that the leader keeps enough WAL.",
    },
    // Lines about the parts that a failover depends on. They affect the verdict.
    machinery: either(
      postgresLogRules.machinery,
      /\b(?:DCS|etcd\w*|consul|zookeeper|lease|watchdog|pg_rewind)\b|Request to server/,
    ),
  },
};
