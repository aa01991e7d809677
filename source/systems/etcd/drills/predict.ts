import { isSilentFault, makesUnavailable } from '../../kit/drills/fault-kinds.ts';
import { predictNetworkFaults } from '../../kit/drills/prediction-network.ts';
import {
  formatSecondsRange,
  healingStep,
  type PredictionInput,
  type PredictionStep,
  predictionOf,
  predictionStep,
  predictNoDowntime,
} from '../../kit/drills/prediction-steps.ts';
import type { Fault, Prediction } from '../../kit/drills/types.ts';

/** etcd's default election timeout (etcd server/embed/config.go), in ms. */
export const defaultElectionTimeoutMs = 1_000;

/** `leader` is the fault on the leader; `stands` is true if a quorum remains. */
type Impact = {
  readonly leader: Fault | null;
  readonly stands: boolean;
  readonly left: number;
  readonly needed: number;
};

/** Describes how a drill's faults affect etcd's leader and quorum. */
export function etcdLoss({ broken, seen }: PredictionInput): Impact {
  const etcd = seen.report.etcd;
  const lost = broken.filter(({ fault, system }) => system === 'etcd' && makesUnavailable(fault));
  const leader = lost.find(({ name }) => name === etcd?.leader)?.fault ?? null;
  const left = (etcd?.quorum.healthy ?? 0) - lost.length;
  const needed = etcd?.quorum.needed ?? 0;
  return { leader, stands: lost.length === 0 || left >= needed, left, needed };
}

/** Followers wait one to two election timeouts from the last heartbeat (every tenth of one) before they vote (etcd raft). */
export function etcdElectionStep(electionMs: number): PredictionStep {
  const [minMs, maxMs] = [0.9 * electionMs, 2 * electionMs];
  const text = `followers wait ${formatSecondsRange(minMs, maxMs)} for a heartbeat, then vote within 0.5 s`;
  return predictionStep(minMs, maxMs + 500, text);
}

/** The step in which restarted members elect a leader after a quorum loss. */
export const etcdReelectionStep = (electionMs: number): PredictionStep =>
  predictionStep(
    0,
    3 * electionMs + 500,
    `then etcd elects a leader within ${formatSecondsRange(3 * electionMs + 500)}`,
  );

/** Predicts the downtime of writes to etcd. */
export function predictEtcd(scenario: PredictionInput): Prediction {
  const { broken, facts } = scenario;
  const { etcdElectionMs = defaultElectionTimeoutMs } = facts;
  const { leader, stands, left, needed } = etcdLoss(scenario);
  if (!stands) {
    const short = `etcd loses its quorum (${left} left, ${needed} required) and rejects writes`;
    return predictionOf([predictionStep(0, 0, short), healingStep(scenario), etcdReelectionStep(etcdElectionMs)]);
  }
  if (leader?.kind === 'stop' || leader?.kind === 'restart') {
    return predictionOf([predictionStep(0, etcdElectionMs, 'the etcd leader transfers leadership before it stops')]);
  }
  if (leader !== null) {
    const late = isSilentFault(leader) ? [predictionStep(0, 500, 'clients time out and try another member')] : [];
    return predictionOf([etcdElectionStep(etcdElectionMs), ...late]);
  }
  if (broken.some(({ fault }) => fault.kind === 'etcd-move-leader')) {
    return predictNoDowntime('leadership is transferred within one or two heartbeats, without an election timeout');
  }
  const own = broken.filter(({ system }) => system === 'etcd');
  const network = predictNetworkFaults(own, 'answers');
  if (network !== null) return network;
  if (own.length === 0) return predictNoDowntime('the drill does not affect etcd');
  return predictNoDowntime('etcd keeps its leader and its quorum, so writes continue');
}
