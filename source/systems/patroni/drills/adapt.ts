import type { StackState } from '../../../model/view.ts';
import { isNetworkDegradation } from '../../contract/drills/fault-kinds.ts';
import type { Drill, DrillExpectation, DrillFacts } from '../../contract/drills/types.ts';
import { findNonEtcdDcs } from '../dcs/assess.ts';
import { effectivePatroniSettings } from '../probes/settings.ts';
import { isSyncRole } from '../rows.ts';

/** Whether the drill targets etcd. The id of every such drill begins with `etcd-`. */
const isEtcdDrill = ({ id }: Drill): boolean => id.startsWith('etcd-');
/** Ignores the qualifier that may follow a colon in the ID. */
const isSlowNetworkDrill = ({ id }: Drill): boolean => id.split(':')[0] === 'slow-network';

/** Adapts a drill to the cluster's durability settings, its sync standby (if any) and the kernel's capabilities. */
export function adaptPatroniDrill(drill: Drill, state: StackState, facts: DrillFacts): Drill {
  const injectable = facts.netem === false ? replaceDelayFault(drill) : drill;
  const adapted = retargetIfAsync(injectable, state);
  const { patroni } = adapted.expects;
  if (patroni === undefined) return adapted;
  return { ...adapted, expects: { ...adapted.expects, patroni: adaptExpectation(patroni, adapted, state) } };
}

function adaptExpectation(expectation: DrillExpectation, drill: Drill, state: StackState): DrillExpectation {
  const settings = effectivePatroniSettings(state);
  // Without synchronous replication, an acknowledged write may exist only on the leader. It is safe while that keeps
  // running, and in a switchover, whose clean shutdown first sends all WAL to the connected standbys
  // (postgresql.org/docs/current/warm-standby.html, "Synchronous Replication").
  const keepsLeader = expectation.change === 'same-leader' && expectation.outage === 'none';
  const isSwitchover = drill.breaks.every(({ fault }) => fault.kind === 'patroni-switchover');
  const mayLoseWrites = settings.synchronousMode === 'off' && !keepsLeader && !isSwitchover;
  const loss = mayLoseWrites ? 'as-configured' : expectation.loss;

  // A drill that breaks etcd's quorum expects writes to stop until the fault is undone. But writes continue if Patroni
  // uses another store, or if failsafe mode lets the leader keep its role without etcd.
  const isEtcdUnused = findNonEtcdDcs(state.snapshot.patroni) !== null && isEtcdDrill(drill);
  if (expectation.outage === 'until-healed' && (settings.failsafe || isEtcdUnused))
    return { ...expectation, loss, change: 'same-leader', outage: 'none' };

  // With primary_start_timeout 0, Patroni fails over instead of restarting a crashed Postgres.
  const isCrash = drill.breaks.some(({ fault }) => fault.kind === 'crash');
  const hasReplica = (state.snapshot.patroni?.length ?? 0) > 1;
  if (isCrash && settings.primaryStartTimeoutMs === 0 && hasReplica)
    return { ...expectation, loss, change: 'new-leader' };
  return { ...expectation, loss };
}

/** Without netem in the kernel, `slow-network` uses packet loss and a bandwidth limit instead of a delay. */
function replaceDelayFault(drill: Drill): Drill {
  const [delayStep] = drill.breaks;
  if (delayStep === undefined || !isSlowNetworkDrill(drill)) return drill;

  const { target } = delayStep;
  const targetName = typeof target === 'string' ? 'the sync standby' : target.member;
  return {
    ...drill,
    does: `This kernel cannot delay packets (no netem). Instead, ${targetName} loses 5 % of its packets and sends at most 1000 kbit/s.`,
    breaks: [
      { fault: { kind: 'loss', percent: 5 }, target },
      { fault: { kind: 'rate', kbit: 1000 }, target },
    ],
    // Retransmitting lost packets can take seconds.
    expects: Object.fromEntries(
      Object.entries(drill.expects).map(([system, expected]) => [system, { ...expected, outage: 'expected' }]),
    ),
  };
}

/** With asynchronous replication a slow standby has no visible effect, so the fault targets the leader instead. */
function retargetIfAsync(drill: Drill, { report }: StackState): Drill {
  const { patroni } = report;
  const onlySlowsNetwork = drill.breaks.every(({ fault }) => isNetworkDegradation(fault));
  const isAsync = patroni?.syncMode === 'off' && !patroni.members.some((row) => isSyncRole(row.role));
  if (!onlySlowsNetwork || !isAsync) return drill;

  const breaks = drill.breaks.map((step) =>
    step.target === 'patroni.sync_standby' ? { ...step, target: 'patroni.leader' as const } : step,
  );
  // The description names the target, so it must change too.
  return { ...drill, does: drill.does.replace('sync standby', 'leader'), breaks };
}
