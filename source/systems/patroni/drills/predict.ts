import { elected, election, etcdLoss, usualElectionMs } from '../../etcd/drills/predict.ts';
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
import { standbyLoss } from './predict-standby.ts';
import { patroniSettings } from './settings.ts';

type Settings = ReturnType<typeof patroniSettings>;

/** etcd checks for expired leases twice a second (etcd server/lease/lessor.go, revokeExpiredLeases). */
const expiryMs = 500;
/** A candidate queries the other members' state and waits this long for an unresponsive one (patroni/ha.py). */
const askMs = 2000;
const promote = step(500, 2000, '0.5–2 s to promote');

/** Predicts the write downtime of Postgres (patroni/ha.py, patroni/dcs/etcd3.py; docs/dynamic_configuration.rst). */
export function predictPatroni(question: Question): Prediction {
  const { broken, seen } = question;
  const settings = patroniSettings(seen);
  const leader = broken.filter(({ system, name }) => system === 'patroni' && name === seen.report.patroni?.leader);
  const etcd = etcdLoss(question);
  if (!etcd.stands) return withoutEtcd(settings, question);
  const fatal = leader.map(({ fault }) => fault).find(isFatal);
  if (fatal !== undefined) return lost(fatal, settings, question, etcd.leader !== null);
  const kinds = leader.map(({ fault }) => fault.kind);
  if (kinds.includes('patroni-switchover') || kinds.includes('patroni-failover')) return predictionOf(handover);
  if (kinds.includes('crash')) return crash(settings, question);
  const standby = standbyLoss(question, settings);
  if (standby !== null) return standby;
  const sync = settings.synchronousMode !== 'off' && leader.length === 0;
  const network = networkTrouble(
    broken.filter(({ system }) => system === 'patroni'),
    sync ? 'confirmations of the standby' : 'answers',
  );
  if (network !== null) return network;
  if (etcd.leader !== null) {
    return goesOn(
      `Patroni keeps its leader: it asks another etcd, and has ${seconds(settings.retryTimeoutMs)} for that`,
    );
  }
  return broken.some(({ system }) => system === 'patroni')
    ? goesOn('no commit waits for this member, so writes go on')
    : goesOn('Patroni keeps its leader, so writes go on');
}

/** Whether the fault stops the leader from renewing its lease. A partition from only the replicas or Redis does not. */
const isFatal = (fault: Fault): boolean =>
  takesAway(fault) && (fault.kind !== 'partition' || fault.from === 'all' || fault.from.includes('etcd'));

const handover = [
  step(300, 3000, 'Postgres is stopped in order and its key given away, which takes 0.3–3 s and waits for no lease'),
  step(0, 2000, 'up to 2 s to promote'),
];

function lost(fault: Fault, settings: Settings, question: Question, etcdToo: boolean): Prediction {
  if (question.seen.report.patroni?.members.length === 1) {
    return predictionOf([step(0, 0, 'there is no other member'), mending(question), started]);
  }
  if (fault.kind === 'stop' || fault.kind === 'restart') return predictionOf(handover);
  const silent = isSilent(fault);
  const asks = step(0, askMs, `up to 2 s to ask the ${silent ? 'silent' : 'dead'} leader for its state`);
  const lease = etcdToo ? renewedLease(settings, question) : [leaseOf(fault, settings, question)];
  const demotes = `the old primary steps down by itself within ${seconds(settings.retryTimeoutMs + settings.loopWaitMs)}`;
  const cut = fault.kind === 'partition' || fault.kind === 'isolate' ? [step(0, 0, demotes)] : [];
  const parts = [...lease, step(0, expiryMs, 'etcd notices that within 0.5 s'), asks, promote, ...cut];
  return predictionOf([...assumed(settings), ...parts]);
}

/** The lease is renewed once per cycle, so up to one cycle of it has already elapsed. */
function leaseOf(fault: Fault, { ttlMs, loopWaitMs }: Settings, { facts }: Question): Step {
  const whole = [Math.max(0, ttlMs - loopWaitMs), ttlMs] as const;
  const [from, to] = narrowed(whole, facts.leaseLeftMs ?? null);
  const after =
    fault.kind === 'kill' ? 'after the kill' : fault.kind === 'pause' ? 'after the freeze' : 'after the cut';
  const rule = `the lease of ${seconds(ttlMs)} is renewed every ${seconds(loopWaitMs)}`;
  const known = from === whole[0] && to === whole[1] ? '' : `and has ${seconds(facts.leaseLeftMs ?? 0)} left, `;
  return step(from, to, `${rule}, ${known}so it ends ${seconds(from, to)} ${after}`);
}

/** Narrows the range by the lease time left, which etcd rounds down to seconds. Not if a renewal may precede the fault. */
function narrowed([from, to]: readonly [number, number], leftMs: number | null): readonly [number, number] {
  if (leftMs === null || leftMs < from + 1000 || leftMs > to) return [from, to];
  return [Math.max(from, leftMs - 1000), Math.min(to, leftMs + 1000)];
}

/** A new etcd leader resets every lease to its full ttl plus an election timeout (etcd server/lease/lessor.go, Promote). */
function renewedLease({ ttlMs }: Settings, { facts }: Question): readonly Step[] {
  const { etcdElectionMs = usualElectionMs } = facts;
  const text = `the new etcd leader gives the lease its whole ${seconds(ttlMs)} again, and ${seconds(etcdElectionMs)}`;
  return [election(etcdElectionMs), step(ttlMs, ttlMs + etcdElectionMs, text)];
}

/** Patroni restarts Postgres in place in its next cycle (patroni/ha.py, recover), unless primary_start_timeout is 0. */
function crash(settings: Settings, { seen }: Question): Prediction {
  const { loopWaitMs, primaryStartTimeoutMs, synchronousMode } = settings;
  const notices = step(0, loopWaitMs, `Patroni notices in its next loop, within ${seconds(loopWaitMs)}`);
  const others = (seen.report.patroni?.members.length ?? 0) > 1;
  if (primaryStartTimeoutMs === 0 && others) {
    return predictionOf([
      ...assumed(settings),
      notices,
      step(0, 0, 'primary_start_timeout is 0, so it hands over'),
      ...handover,
    ]);
  }
  // A standby reconnects after wal_retrieve_retry_interval (default 5 s), unless Patroni drops it sooner.
  const waitMs = Math.min(5000, loopWaitMs + 1000);
  const again = step(0, waitMs, `up to ${seconds(waitMs)} until a sync standby confirms again`);
  const place = step(300, 3000, 'and starts Postgres again in place, 0.3–3 s with its recovery; no failover');
  return predictionOf([...assumed(settings), notices, place, ...(synchronousMode !== 'off' && others ? [again] : [])]);
}

const started = step(500, 5000, 'then Patroni takes its key again and starts Postgres, within 5 s');

/** Connecting to a dead etcd member costs Patroni a second, and it retries some of them to refresh the member list. */
const deadMembers = 4000;
/** Time for the last attempt to overrun and for Postgres to stop. */
const steppingDown = 2000;

/**
 * Upper bound in ms until a leader without etcd is read-only. It retries for retry_timeout, after a full cycle and a
 * failed attempt to publish its WAL position (retry_timeout / 3 if etcd accepts connections but has no quorum).
 * Measured: 4 to 10.3 s with retry_timeout 5 and loop_wait 2.
 */
export const readOnlyByMs = ({ loopWaitMs, retryTimeoutMs }: Pick<Settings, 'loopWaitMs' | 'retryTimeoutMs'>): number =>
  loopWaitMs + retryTimeoutMs / 3 + deadMembers + retryTimeoutMs + steppingDown;

/** Without the DCS the leader demotes itself, and reacquires the leader key when etcd is back. */
function withoutEtcd(settings: Settings, question: Question): Prediction {
  const { loopWaitMs, failsafe } = settings;
  if (failsafe) return goesOn('failsafe_mode keeps the leader while every member answers it');
  return predictionOf([
    ...assumed(settings),
    step(0, 0, `without etcd the leader goes read-only within ${seconds(readOnlyByMs(settings))}`),
    mending(question),
    elected(question.facts.etcdElectionMs ?? usualElectionMs),
    step(0, loopWaitMs, `Patroni sees that in its next loop, within ${seconds(loopWaitMs)}`),
    started,
  ]);
}

const assumed = ({ assumed: guessed }: Settings): readonly Step[] =>
  guessed ? [step(0, 0, 'Patroni does not tell its settings, so its defaults are assumed')] : [];
