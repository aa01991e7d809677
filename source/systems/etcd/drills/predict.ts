import { isSilent, takesAway } from '../../kit/drills/fault-kinds.ts';
import { networkTrouble } from '../../kit/drills/prediction-network.ts';
import {
  goesOn,
  mending,
  predictionOf,
  type Question,
  type Step,
  seconds,
  step,
} from '../../kit/drills/prediction-steps.ts';
import type { Fault, Prediction } from '../../kit/drills/types.ts';

/** etcd's default election timeout (etcd server/embed/config.go), in ms. */
export const usualElectionMs = 1_000;

/** Describes how the faults affect etcd. `leader` is the fault on the leader; `stands` is true if a quorum remains. */
export function etcdLoss({ broken, seen }: Question): {
  readonly leader: Fault | null;
  readonly stands: boolean;
  readonly left: number;
  readonly needed: number;
} {
  const etcd = seen.report.etcd;
  const lost = broken.filter(({ fault, system }) => system === 'etcd' && takesAway(fault));
  const leader = lost.find(({ name }) => name === etcd?.leader)?.fault ?? null;
  const left = (etcd?.quorum.healthy ?? 0) - lost.length;
  const needed = etcd?.quorum.needed ?? 0;
  return { leader, stands: lost.length === 0 || left >= needed, left, needed };
}

/** Followers wait one to two election timeouts from the last heartbeat (every tenth of one) before they vote (etcd raft). */
export function election(electionMs: number): Step {
  const [least, most] = [0.9 * electionMs, 2 * electionMs];
  const text = `followers wait ${seconds(least, most)} for a heartbeat, then vote within 0.5 s`;
  return step(least, most + 500, text);
}

/** The step in which restarted members elect a leader after a quorum loss. */
export const elected = (electionMs: number): Step =>
  step(0, 3 * electionMs + 500, `then etcd elects within ${seconds(3 * electionMs + 500)}`);

/** Predicts the downtime of writes to etcd. */
export function predictEtcd(question: Question): Prediction {
  const { broken, facts } = question;
  const { etcdElectionMs = usualElectionMs } = facts;
  const { leader, stands, left, needed } = etcdLoss(question);
  if (!stands) {
    const short = `${left} of ${needed} needed members are left, so that nobody can write`;
    return predictionOf([step(0, 0, short), mending(question), elected(etcdElectionMs)]);
  }
  if (leader?.kind === 'stop' || leader?.kind === 'restart') {
    return predictionOf([step(0, etcdElectionMs, 'an etcd leader that is stopped hands over before it goes')]);
  }
  if (leader !== null) {
    const late = isSilent(leader) ? [step(0, 500, 'clients of the silent member try another')] : [];
    return predictionOf([election(etcdElectionMs), ...late]);
  }
  if (broken.some(({ fault }) => fault.kind === 'etcd-move-leader')) {
    return goesOn('the leader hands over within a heartbeat or two, without an election timeout');
  }
  const own = broken.filter(({ system }) => system === 'etcd');
  const network = networkTrouble(own, 'answers');
  if (network !== null) return network;
  return goesOn(own.length > 0 ? 'the leader and its quorum stay, so writes go on' : 'nothing of etcd is broken');
}
