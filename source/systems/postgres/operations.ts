/** The actions on PostgreSQL without Patroni, and what a member's outage means for its clients. */

import { formatList } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import type { StackState } from '../../model/view.ts';
import {
  describeToleratedLoss,
  type MemberOutage,
  type RestoreSettings,
  type SystemOperations,
} from '../contract/actions/operations.ts';
import type { Action } from '../contract/actions/types.ts';
import { createPostgresOperations } from './actions/operations.ts';
import { findUpstreamMember, splitPostgresClusters } from './clusters.ts';
import { wouldCommitsWait } from './rules.ts';
import type { PostgresReport } from './types.ts';

/**
 * Whether every standby that streamed before does so again, unless it has been stopped. One that is silent fails this.
 */
const isReplicationRestored: NonNullable<SystemOperations['isStable']> = (before, now) => {
  const streamedBefore = (before.report.postgres?.members ?? []).filter(({ state }) => state === 'streaming');
  const running = (now.report.postgres?.members ?? []).filter(({ reading }) => reading !== 'absent');
  const awaited = running.filter((row) => streamedBefore.some(({ name }) => name === row.name));
  return awaited.every(({ state }) => state !== null && state !== 'not streaming');
};

/** The console, backups and sessions work as they do under Patroni. */
const shared = createPostgresOperations(
  { name: 'postgres', title: 'PostgreSQL', leaderRole: 'primary' },
  isReplicationRestored,
);

/**
 * Creates the restore action, which is unavailable under a failover manager such as repmgr. A restore would replace the
 * manager's own database and disconnect its daemon, which could start a failover.
 */
function createRestoreAction(settings: RestoreSettings): Action {
  const action = shared.operations.dump.createRestoreAction(settings);
  return {
    ...action,
    unavailable(target, state) {
      const { manager = null } = state.report.postgres ?? {};
      return manager === null
        ? action.unavailable(target, state)
        : `a restore would also replace the data of ${manager}`;
    },
  };
}

/**
 * Says why it is unclear which cluster a backup or restore is meant for; null if it is clear. A server that has never
 * answered may be an unrelated database, and the one that the user means.
 */
function describeAmbiguity({ snapshot }: StackState): string | null {
  const members = snapshot.postgres ?? [];
  const upstreams = members.map((member) => findUpstreamMember(member, members));
  const neverAnswered = members.filter((member) => member.reading.value === null && !upstreams.includes(member));
  const [cluster] = splitPostgresClusters(snapshot);
  if (neverAnswered.length === 0 || !cluster?.name) return null;

  const names = formatList(neverAnswered.map(({ name }) => name));
  return `cannot tell whether ${names} and ${cluster.name} are one cluster: start every server, or use ${shell`--cluster ${cluster.name}`}`;
}

function describePrimaryLoss({ leader, manager, hasAutomaticFailover, members }: PostgresReport): string {
  if (members.length === 1 && hasAutomaticFailover === false) return `Writes stop until ${leader} is back.`;
  return hasAutomaticFailover === false
    ? `${leader} is the primary, and there is no automatic failover: writes stop until it is back.`
    : `${leader} is the primary: writes stop, and ${manager ?? 'a failover manager'} may promote a standby. ${leader} must then rejoin as a standby, or both accept writes.`;
}

function describeStandbyLoss(
  cluster: PostgresReport,
  standbys: readonly string[],
  outage: MemberOutage,
  { snapshot }: StackState,
): string {
  const { leader } = cluster;
  if (leader === null) return `${formatList(standbys)}: reads from there fail until it is back.`;

  const primaryStatus = snapshot.postgres?.find(({ name }) => name === leader)?.reading.value;
  // Members that come back by themselves are taken down one at a time.
  const groups = outage.isTemporary ? standbys.map((name) => [name]) : [standbys];
  return primaryStatus && groups.some((lost) => wouldCommitsWait(primaryStatus, cluster, lost))
    ? `${formatList(standbys)}: commits on ${leader} wait until enough sync standbys are back.`
    : describeToleratedLoss(standbys, 'the primary keeps accepting writes', outage);
}

/** Returns each PostgreSQL cluster's report. `report.clusters` has them only if there are several. */
function listClusters({ report }: StackState): readonly PostgresReport[] {
  const listed = (report.clusters ?? []).filter((cluster) => cluster.system === 'postgres');
  return listed.length > 0 || report.postgres === undefined ? listed : [report.postgres];
}

/** Tells the user what taking these members down would do, for each cluster that is affected. */
function describeImpact(names: readonly string[], outage: MemberOutage, state: StackState): string {
  const sentences: string[] = [];
  for (const cluster of listClusters(state)) {
    const affected = cluster.members.map(({ name }) => name).filter((name) => names.includes(name));
    if (affected.some((name) => name === cluster.leader)) sentences.push(describePrimaryLoss(cluster));
    else if (affected.length > 0) sentences.push(describeStandbyLoss(cluster, affected, outage, state));
  }
  return sentences.join(' ');
}

export const postgresOperations: SystemOperations = {
  ...shared.operations,
  dump: { ...shared.operations.dump, createRestoreAction, describeAmbiguity },
  actions: {
    common: [shared.endSession, shared.backup, createRestoreAction({ isAlwaysInPlace: false })],
  },
  describeImpact,
  // There is no quorum to lose, and `describeImpact` covers the primary.
  describeOutage: () => null,
};
