/** Predicts for how long a drill's faults keep etcd from accepting writes. */
import type { DowntimePrediction } from '../../../model/drills/report.ts';
import { causesPeerTimeouts, isGracefulShutdown, makesMemberUnavailable } from '../../contract/drills/fault-kinds.ts';
import {
  formatSecondsRange,
  governedBy,
  healingPredictionStep,
  type PredictionInput,
  type PredictionStep,
  predictDegradedNetworkDowntime,
  predictionStep,
  predictNoDowntime,
  type QuorumImpact,
  sumPredictionSteps,
} from '../../contract/drills/prediction-steps.ts';

/** etcd's default election timeout (etcd server/embed/config.go), in ms. */
export const defaultElectionTimeoutMs = 1_000;

type Impact = QuorumImpact & { readonly remaining: number; readonly needed: number };

export function assessEtcdFaultImpact({ faultedMembers, stackState, facts }: PredictionInput): Impact {
  const etcd = stackState.report.etcd;
  const lost = faultedMembers.filter(({ fault, system }) => system === 'etcd' && makesMemberUnavailable(fault));
  const leaderFault = lost.find(({ name }) => name === etcd?.leader)?.fault ?? null;
  const remaining = (etcd?.quorum.healthy ?? 0) - lost.length;
  const needed = etcd?.quorum.needed ?? 0;
  const { etcdElectionMs: electionTimeoutMs = defaultElectionTimeoutMs } = facts;

  return {
    leaderFault,
    hasQuorum: lost.length === 0 || remaining >= needed,
    remaining,
    needed,
    electionTimeoutMs,
    election: markIfAssumed(etcdElectionStep(electionTimeoutMs), facts),
    reelection: markIfAssumed(etcdReelectionStep(electionTimeoutMs), facts),
  };
}

/** If the election timeout is unknown, the step says so, and does not present the default as the setting's value. */
function markIfAssumed(step: PredictionStep, { etcdElectionMs }: PredictionInput['facts']): PredictionStep {
  if (etcdElectionMs !== undefined) return step;
  const assumed = formatSecondsRange(defaultElectionTimeoutMs);
  const text = `${step.text} (etcd's election timeout is unknown, so ${assumed} is assumed)`;
  return predictionStep(step.minMs, step.maxMs, text);
}

/** Followers vote one to two election timeouts after the last heartbeat. Heartbeats are a tenth of that timeout apart. */
function etcdElectionStep(electionMs: number): PredictionStep {
  const minMs = 0.9 * electionMs;
  const maxMs = 2 * electionMs;
  const text = `followers wait ${formatSecondsRange(minMs, maxMs)} for a heartbeat, then vote within 0.5 s`;
  const tradeOff =
    'A lower timeout elects a leader sooner, but lets a slow disk or network cause elections; keep it above ten round trips.';
  return governedBy(predictionStep(minMs, maxMs + 500, text), 'election-timeout', electionMs, tradeOff);
}

/** The step in which restarted members elect a leader after a quorum loss. */
function etcdReelectionStep(electionMs: number): PredictionStep {
  const maxMs = 3 * electionMs + 500;
  return predictionStep(0, maxMs, `then etcd elects a leader within ${formatSecondsRange(maxMs)}`);
}

export function predictEtcdDowntime(scenario: PredictionInput): DowntimePrediction {
  const { faultedMembers } = scenario;
  const { leaderFault, hasQuorum, remaining, needed, electionTimeoutMs, election, reelection } =
    assessEtcdFaultImpact(scenario);
  if (!hasQuorum) {
    const text = `etcd loses its quorum (${remaining} left, ${needed} required) and rejects writes`;
    const loss = predictionStep(0, 0, text);
    return sumPredictionSteps([loss, healingPredictionStep(scenario), reelection]);
  }
  if (leaderFault != null && isGracefulShutdown(leaderFault)) {
    const transfer = predictionStep(0, electionTimeoutMs, 'the etcd leader transfers leadership before it stops');
    return sumPredictionSteps([markIfAssumed(transfer, scenario.facts)]);
  }
  if (leaderFault !== null) {
    const retry = predictionStep(0, 500, 'clients time out and try another member');
    return sumPredictionSteps([election, ...(causesPeerTimeouts(leaderFault) ? [retry] : [])]);
  }
  if (faultedMembers.some(({ fault }) => fault.kind === 'etcd-move-leader')) {
    return predictNoDowntime('leadership is transferred within one or two heartbeats, without an election timeout');
  }

  const faultedEtcd = faultedMembers.filter(({ system }) => system === 'etcd');
  const network = predictDegradedNetworkDowntime(faultedEtcd, 'answers');
  if (network !== null) return network;
  if (faultedEtcd.length === 0) return predictNoDowntime('the drill does not affect etcd');
  return predictNoDowntime('etcd keeps its leader and its quorum, so writes continue');
}
