import { sanitizeLine } from '../../../base/format.ts';
import type { DowntimePrediction } from '../../../model/drills/report.ts';
import type { StackState } from '../../../model/view.ts';
import {
  type DrillSupport,
  defineImitationDrill,
  expectNewLeader,
  expectNoDowntime,
  faultObservationMs,
  holdForDuration,
  holdUntilRecovered,
  nothingToUndo,
  optionalNameToList,
} from '../../contract/drills/drill-support.ts';
import { isImitation, makesMemberUnavailable } from '../../contract/drills/fault-kinds.ts';
import {
  healingPredictionStep,
  type PredictionInput,
  predictDegradedNetworkDowntime,
  predictionStep,
  predictNoDowntime,
  sumPredictionSteps,
} from '../../contract/drills/prediction-steps.ts';
import type { Drill, DrillExpectation } from '../../contract/drills/types.ts';
import { wouldCommitsWait } from '../rules.ts';
import { isSynchronous } from '../sync-commits.ts';
import type { PostgresReport, PostgresServerStatus } from '../types.ts';

/** Without an automatic failover, a fault that stops writes is held this long, and the recovery from it is measured. */
const outageHoldMs = 3_000;

/**
 * The drills for PostgreSQL without Patroni. They are marked `beyondTolerance`, because without an automatic failover
 * the cluster can lose no member. There is no freeze or partition drill, because nothing would stop the old primary
 * from accepting writes after a failover.
 */
export const postgresDrills: DrillSupport = {
  lossAdvice:
    'With synchronous_commit on, each commit waits for the disk, and with synchronous_standby_names for a standby too.',
  roles: {
    primary: {
      membersIn: ({ postgres }) => optionalNameToList(postgres?.leader),
      missingMessage: 'PostgreSQL has no primary: start it first',
    },
    standby: {
      membersIn: ({ postgres }) =>
        optionalNameToList(postgres?.members.find(({ state }) => state === 'streaming')?.name),
      missingMessage: 'PostgreSQL has no streaming standby',
    },
  },
  drills: [
    {
      id: 'postgres-primary-kill',
      label: 'kill primary',
      does: 'Kills the container of the PostgreSQL primary (SIGKILL).',
      breaks: [{ fault: { kind: 'kill' }, target: 'postgres.primary' }],
      expects: { postgres: expectNewLeader },
      ...holdUntilRecovered,
      beyondTolerance: true,
    },
    {
      id: 'postgres-primary-stop',
      label: 'stop primary',
      does: 'Stops the container of the PostgreSQL primary gracefully.',
      breaks: [{ fault: { kind: 'stop' }, target: 'postgres.primary' }],
      expects: { postgres: expectNewLeader },
      ...holdUntilRecovered,
      beyondTolerance: true,
    },
    {
      id: 'postgres-standby-kill',
      label: 'kill standby',
      does: 'Kills a PostgreSQL standby; writes continue unless commits wait for it.',
      breaks: [{ fault: { kind: 'kill' }, target: 'postgres.standby' }],
      expects: { postgres: expectNoDowntime },
      ...holdForDuration(faultObservationMs),
      beyondTolerance: true,
    },
    defineImitationDrill(
      {
        id: 'postgres-demote',
        label: 'imitate demotion',
        title: 'demote (imitated)',
        does: 'Imitates a failover on a single PostgreSQL server: open connections become read-only, and new ones can write.',
      },
      { kind: 'postgres-demote' },
      'postgres.primary',
    ),
    defineImitationDrill(
      {
        id: 'postgres-blackhole',
        label: 'imitate lost server',
        title: 'blackhole (imitated)',
        does: 'Imitates a failover on a single PostgreSQL server: open connections get no answer, and new ones work.',
      },
      { kind: 'blackhole' },
      'postgres.primary',
    ),
  ],
  unprivilegedDrill: {
    id: 'postgres-primary-crash',
    label: 'crash primary',
    does: 'Kills the processes of the PostgreSQL primary (SIGKILL); it recovers, or an operator promotes a standby.',
    breaks: [{ fault: { kind: 'kill-processes' }, target: 'postgres.primary' }],
    expects: { postgres: { change: 'either' } },
    ...nothingToUndo,
    beyondTolerance: true,
  },
  singleServer: {
    nameIn: ({ postgres }) => (postgres?.members.length === 1 && postgres.manager === null ? postgres.leader : null),
    listConnections: async (access) => (await import('./open-connections.ts')).listPostgresConnections(access),
  },
  // Lists the reasons why no drill can run.
  blockers({ snapshot, report }) {
    const provider = report.postgres?.provider;
    if (provider !== undefined) return [`the servers are managed by ${provider}: start a failover there`];
    if (report.postgres === undefined || !isFailoverUnchecked(report.postgres)) return [];

    const unchecked = snapshot.postgres?.map(({ reading }) => reading.value?.manager?.unchecked).find(Boolean);
    const reason = unchecked ?? 'the login may not read shared_preload_libraries; grant it the role pg_monitor';
    const manager = report.postgres.manager ?? 'a failover manager';
    return [`cannot tell whether ${manager} would promote a standby: ${sanitizeLine(reason)}`];
  },
  mayLackFailover: true,
  adapt,
  predict,
};

/** Whether it is unknown if a standby would take over, unless the only doubt is a program such as Pgpool-II. */
const isFailoverUnchecked = ({ hasAutomaticFailover, possibleManager }: PostgresReport): boolean =>
  hasAutomaticFailover === null && possibleManager === undefined;

const findPrimaryStatus = ({ snapshot, report }: StackState): PostgresServerStatus | null =>
  snapshot.postgres?.find(({ name }) => name === report.postgres?.leader)?.reading.value ?? null;

/** Adjusts what a drill expects to the cluster's failover manager and commit settings. */
function adapt(drill: Drill, state: StackState): Drill {
  const expected = drill.expects.postgres;
  const cluster = state.report.postgres;
  const primary = findPrimaryStatus(state);
  if (expected === undefined || cluster === undefined || primary === null) return drill;
  if (isFailoverUnchecked(cluster)) return drill; // `blockers` refuses it

  const changeExpectation = (changes: Partial<DrillExpectation>): Drill => ({
    ...drill,
    expects: { ...drill.expects, postgres: { ...expected, ...changes } },
  });

  // Where the commit settings allow writes to be lost, a loss is only reported (`as-configured`).
  const withFailover: Partial<DrillExpectation> = {
    loss: isSynchronous(primary) ? expected.loss : 'as-configured',
    targetMs: Math.max(expected.targetMs, findManagerDeadlineMs(drill, primary)),
  };
  const loss = primary.synchronousCommit === 'off' ? 'as-configured' : expected.loss;

  const isBuiltInKillOrStop = postgresDrills.drills.some(({ id }) => id === drill.id) && !isImitation(drill);
  if (!isBuiltInKillOrStop) return changeExpectation(cluster.hasAutomaticFailover ? withFailover : { loss });

  const writesStopUntilHealed = {
    ...changeExpectation({ loss, change: 'same-leader', outage: 'until-healed' }),
    hold: { ms: outageHoldMs },
  };
  const targets = drill.breaks.map(({ target }) => target);
  if (targets.includes('postgres.primary') && cluster.hasAutomaticFailover) {
    const failsOver = { ...changeExpectation(withFailover), beyondTolerance: false };
    return appendToDescription(failsOver, `${cluster.manager} promotes a standby.`);
  }

  const standby = postgresDrills.roles.standby?.membersIn(state.report) ?? [];
  const losesUnneededStandby = targets.includes('postgres.standby') && !wouldCommitsWait(primary, cluster, standby);
  if (losesUnneededStandby) return changeExpectation({ loss });
  if (!targets.includes('postgres.primary')) return writesStopUntilHealed; // commits wait for the lost standby
  return appendToDescription(writesStopUntilHealed, 'There is no automatic failover, so its restart is measured.');
}

/** Returns how long the failover manager may take. Returns 0 if no member is lost, or if the user has set a limit. */
function findManagerDeadlineMs({ breaks, limits }: Drill, { manager }: PostgresServerStatus): number {
  const mayFailOver = breaks.some(({ fault }) => makesMemberUnavailable(fault));
  if (!mayFailOver || limits?.postgres?.writableMs !== undefined) return 0;
  return manager?.failover?.deadlineMs ?? 0;
}

const appendToDescription = (drill: Drill, sentence: string): Drill =>
  drill.does.endsWith(sentence) ? drill : { ...drill, does: `${drill.does} ${sentence}` };

function predict(input: PredictionInput): DowntimePrediction {
  const { faultedMembers, stackState } = input;
  const cluster = stackState.report.postgres;
  const primary = findPrimaryStatus(stackState);
  const faultedServers = faultedMembers.filter(({ system }) => system === 'postgres');
  const lost = faultedServers.filter(({ fault }) => makesMemberUnavailable(fault));
  const lostNames = lost.map(({ name }) => name);
  // A primary that is only partitioned from its standbys still serves its clients.
  const isPrimaryLost = lost.some(({ name, fault }) => name === cluster?.leader && fault.kind !== 'partition');
  if (isPrimaryLost) {
    const failover = stackState.snapshot.postgres
      ?.filter(({ name }) => !lostNames.includes(name))
      .map(({ reading }) => reading.value?.manager?.failover)
      .find(Boolean);
    if (failover) return sumPredictionSteps(failover.steps);

    const recovery = predictionStep(
      0,
      5_000,
      'then PostgreSQL replays its WAL since the last checkpoint, assumed to take up to 5 s',
    );

    return sumPredictionSteps([
      predictionStep(0, 0, 'there is no automatic failover'),
      healingPredictionStep(input),
      recovery,
    ]);
  }

  if (cluster !== undefined && primary !== null && wouldCommitsWait(primary, cluster, lostNames)) {
    const reconnect = predictionStep(0, 5_000, 'then the standby reconnects within 5 s (wal_retrieve_retry_interval)');
    return sumPredictionSteps([
      predictionStep(0, 0, 'commits wait for the sync standby'),
      healingPredictionStep(input),
      reconnect,
    ]);
  }

  return (
    predictDegradedNetworkDowntime(faultedServers, 'responses') ??
    predictNoDowntime('the primary stays, and no commit waits for a lost standby')
  );
}
