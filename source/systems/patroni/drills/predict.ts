/**
 * Predicts how long faults stop writes: it picks their most serious effect, and adds up the shortest and longest times
 * of the recovery steps. Patroni's leader holds a key in the DCS (a store such as etcd), under a lease that lasts `ttl`
 * and is renewed every `loop_wait`. A replica can take over only once the key is released or has expired.
 */

import { plural } from '../../../base/format.ts';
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
import type { Fault } from '../../contract/drills/types.ts';
import { parseSyncStandbyNames } from '../../postgres/index.ts';
import { countDcsVotes, dcsTitleOf, findNonEtcdDcs } from '../dcs/assess.ts';
import { buildPatroniNodes } from '../leader.ts';
import { describeSlotLoss } from '../logical-slots.ts';
import { effectivePatroniSettings } from '../probes/settings.ts';
import { isSyncRole } from '../rows.ts';
import type { PatroniSettings } from '../types.ts';

type PredictionSettings = ReturnType<typeof effectivePatroniSettings>;

/**
 * How long a DCS may take to notice an expired lease. etcd checks twice a second (server/lease/lessor.go,
 * revokeExpiredLeases), which also covers Consul's timers and Raft's ticks. ZooKeeper rounds a session's expiry up to
 * its next tick (ExpiryQueue.java), and tickTime is 2 s in its sample configuration.
 */
const leaseCheckMsOf = ({ kind }: DcsImpact): number => (kind === 'zookeeper' || kind === 'exhibitor' ? 2_000 : 500);
/** A candidate queries the other members' state and waits this long for an unresponsive one (patroni/ha.py). */
const peerQueryTimeoutMs = 2000;
/** A step that takes no time, and only adds its text to the explanation. */
const note = (text: string): PredictionStep => predictionStep(0, 0, text);

/** Marks a step whose length depends on `ttl`, so that the prediction can name that setting and its trade-off. */
const governedByTtl = (step: PredictionStep, ttlMs: number): PredictionStep =>
  governedBy(
    step,
    'ttl',
    ttlMs,
    'A lower ttl fails over sooner, but lets a short stall of the leader or the DCS cause a failover; it must be at least 20 s and at least loop_wait + 2 × retry_timeout.',
  );

const promotionStep = predictionStep(500, 2000, '0.5–2 s to promote');

/**
 * Predicts the write downtime of Postgres (patroni/ha.py, patroni/dcs/etcd3.py; docs/dynamic_configuration.rst). The
 * effects are tested from the most serious to the least, and the first that applies decides.
 */
export function predictPatroniDowntime(input: PredictionInput): DowntimePrediction {
  const { faultedMembers, stackState } = input;
  const settings = effectivePatroniSettings(stackState);
  const patroniFaults = faultedMembers.filter(({ system }) => system === 'patroni');
  const leaderFaults = patroniFaults.filter(({ name }) => name === stackState.report.patroni?.leader);
  const dcs = assessDcsFaultImpact(input);
  if (!dcs.hasQuorum) return predictDcsOutage(settings, input, dcs);

  const leaseEndingFault = leaderFaults.map(({ fault }) => fault).find((fault) => losesLease(fault, dcs));
  if (leaseEndingFault !== undefined) return predictLeaderLoss(leaseEndingFault, settings, input, dcs);

  const kinds = leaderFaults.map(({ fault }) => fault.kind);
  if (kinds.includes('patroni-switchover') || kinds.includes('patroni-failover'))
    return sumPredictionSteps([...handoverSteps, ...slotLossNotes(input)]);
  if (kinds.includes('crash')) return predictCrash(settings, input);

  const standbyLoss = predictSyncStandbyLoss(input, settings);
  if (standbyLoss !== null) return standbyLoss;

  const waitsForStandby = settings.synchronousMode !== 'off' && leaderFaults.length === 0;
  const network = predictDegradedNetworkDowntime(
    patroniFaults,
    waitsForStandby ? 'confirmations from the standby' : 'responses',
  );
  if (network !== null) return network;
  // `leaderFault` is set if the drill hits etcd's own leader.
  if (dcs.etcd?.leaderFault) {
    const retryTimeout = formatSecondsRange(settings.retryTimeoutMs);
    return predictNoDowntime(`Patroni keeps its leader: it has ${retryTimeout} to switch to another etcd member`);
  }

  return patroniFaults.length > 0
    ? predictNoDowntime('no commit waits for this member, so writes continue')
    : predictNoDowntime('Patroni keeps its leader, so writes continue');
}

/** What the faults do to the DCS. `etcd` is null unless the DCS is a monitored etcd. */
type DcsImpact = Readonly<{ kind: string; title: string; hasQuorum: boolean; etcd: QuorumImpact | null }>;

function assessDcsFaultImpact(input: PredictionInput): DcsImpact {
  const { snapshot } = input.stackState;
  const nonEtcdDcs = findNonEtcdDcs(snapshot.patroni);
  if (nonEtcdDcs === null) {
    // An etcd that is not monitored cannot be the target of a fault, so it keeps its quorum.
    const etcd = input.quorumOf('etcd');
    return { kind: 'etcd', title: 'etcd', hasQuorum: etcd === null || etcd.hasQuorum, etcd };
  }

  // Another DCS loses only the voters that run beside a faulted Patroni member.
  const lost = input.faultedMembers
    .filter(({ system, fault }) => system === 'patroni' && makesMemberUnavailable(fault))
    .map(({ name }) => name);
  const votes = countDcsVotes(nonEtcdDcs, buildPatroniNodes(snapshot));
  const hasQuorum = votes === null || votes.up.filter((voter) => !lost.includes(voter ?? '')).length >= votes.needed;
  return { kind: nonEtcdDcs.kind, title: dcsTitleOf(nonEtcdDcs), hasQuorum, etcd: null };
}

/** Whether the fault stops the leader from renewing its lease. A partition does so only if it cuts off the DCS. */
function losesLease(fault: Fault, { kind }: DcsImpact): boolean {
  if (!makesMemberUnavailable(fault)) return false;
  if (fault.kind !== 'partition' || fault.from === 'all') return true;

  // Raft runs inside Patroni's own members.
  const dcsSystem = kind === 'raft' ? 'patroni' : kind;
  return fault.from.some((name) => name === dcsSystem);
}

const slotLossNotes = ({ stackState }: PredictionInput): readonly PredictionStep[] =>
  describeSlotLoss(stackState).map(note);

const handoverSteps = [
  predictionStep(300, 3000, 'the leader stops Postgres gracefully and releases the leader key in 0.3–3 s'),
  predictionStep(0, 2000, 'up to 2 s to promote'),
];

function predictLeaderLoss(
  fault: Fault,
  settings: PredictionSettings,
  input: PredictionInput,
  dcs: DcsImpact,
): DowntimePrediction {
  if (input.stackState.report.patroni?.members.length === 1) {
    return sumPredictionSteps([note('no other member can take over'), healingPredictionStep(input), restartStep]);
  }
  if (isGracefulShutdown(fault)) return sumPredictionSteps([...handoverSteps, ...slotLossNotes(input)]);

  const condition = causesPeerTimeouts(fault) ? 'unresponsive' : 'dead';
  const peerQuery = predictionStep(0, peerQueryTimeoutMs, `up to 2 s to query the ${condition} leader`);
  const lease = dcs.etcd?.leaderFault
    ? renewedLeaseSteps(settings, dcs.etcd)
    : [leaseExpiryStep(fault, settings, input)];

  const demotionDelay = formatSecondsRange(settings.retryTimeoutMs + settings.loopWaitMs);
  const isCutOff = causesPeerTimeouts(fault) && fault.kind !== 'pause';
  const demotionNotes = isCutOff ? [note(`the old primary steps down by itself within ${demotionDelay}`)] : [];
  const checkMs = leaseCheckMsOf(dcs);
  const leaseCheck = predictionStep(0, checkMs, `${dcs.title} detects that within ${formatSecondsRange(checkMs)}`);

  return sumPredictionSteps([
    ...assumedDefaultsNote(settings),
    ...lease,
    leaseCheck,
    peerQuery,
    promotionStep,
    ...demotionNotes,
    ...slotLossNotes(input),
  ]);
}

/** The lease is renewed once per cycle, so up to one cycle of it has already elapsed. */
function leaseExpiryStep(
  fault: Fault,
  { ttlMs, loopWaitMs }: PredictionSettings,
  { facts }: PredictionInput,
): PredictionStep {
  const earliestMs = Math.max(0, ttlMs - loopWaitMs);
  const [from, to] = narrowLeaseRange([earliestMs, ttlMs], facts.leaseLeftMs ?? null);
  const isNarrowed = from !== earliestMs || to !== ttlMs;

  const faultNames: Readonly<Record<string, string>> = { kill: 'kill', pause: 'freeze' };
  const after = `after the ${faultNames[fault.kind] ?? 'cut'}`;
  const rule = `the lease of ${formatSecondsRange(ttlMs)} is renewed every ${formatSecondsRange(loopWaitMs)}`;
  const timeLeft = isNarrowed ? `and has ${formatSecondsRange(facts.leaseLeftMs ?? 0)} left, ` : '';
  const text = `${rule}, ${timeLeft}so it expires ${formatSecondsRange(from, to)} ${after}`;
  return governedByTtl(predictionStep(from, to, text), ttlMs);
}

/**
 * Narrows the range in which the lease expires to `leftMs` ± 1 s. `leftMs` is the time that the lease had left just
 * before the fault. If it is within a second of `from`, the lease may have been renewed before the fault, so the range
 * is not narrowed.
 */
function narrowLeaseRange([from, to]: readonly [number, number], leftMs: number | null): readonly [number, number] {
  const marginMs = 1000;
  if (leftMs === null || leftMs < from + marginMs || leftMs > to) return [from, to];
  return [Math.max(from, leftMs - marginMs), Math.min(to, leftMs + marginMs)];
}

/** A new etcd leader resets every lease to its full ttl plus an election timeout (etcd server/lease/lessor.go, Promote). */
function renewedLeaseSteps(
  { ttlMs }: PredictionSettings,
  { election, electionTimeoutMs }: QuorumImpact,
): readonly PredictionStep[] {
  const text = `the new etcd leader resets the lease to its full ${formatSecondsRange(ttlMs)}, plus an election timeout of ${formatSecondsRange(electionTimeoutMs)}`;
  return [election, governedByTtl(predictionStep(ttlMs, ttlMs + electionTimeoutMs, text), ttlMs)];
}

/** Patroni restarts Postgres in place in its next cycle (patroni/ha.py, recover), unless primary_start_timeout is 0. */
function predictCrash(settings: PredictionSettings, { stackState }: PredictionInput): DowntimePrediction {
  const { loopWaitMs, primaryStartTimeoutMs, synchronousMode } = settings;
  const detection = [...assumedDefaultsNote(settings), cycleStep(loopWaitMs, 'Patroni detects the crash')];
  const hasReplica = (stackState.report.patroni?.members.length ?? 0) > 1;
  if (primaryStartTimeoutMs === 0 && hasReplica)
    return sumPredictionSteps([
      ...detection,
      note('primary_start_timeout is 0, so Patroni fails over'),
      ...handoverSteps,
    ]);

  // A standby reconnects after wal_retrieve_retry_interval (default 5 s), unless Patroni drops it sooner.
  const waitMs = Math.min(5000, loopWaitMs + 1000);
  const reconnection = predictionStep(
    0,
    waitMs,
    `up to ${formatSecondsRange(waitMs)} until a sync standby confirms again`,
  );
  const restart = predictionStep(300, 3000, 'it restarts Postgres in 0.3–3 s including recovery, without a failover');
  const steps = [...detection, restart];
  if (synchronousMode !== 'off' && hasReplica) steps.push(reconnection);
  return sumPredictionSteps(steps);
}

const cycleStep = (loopWaitMs: number, what: string): PredictionStep =>
  governedBy(
    predictionStep(0, loopWaitMs, `${what} in its next cycle, within ${formatSecondsRange(loopWaitMs)}`),
    'loop_wait',
    loopWaitMs,
    'A lower loop_wait reacts sooner, but every member then queries the DCS and PostgreSQL more often.',
  );

const restartStep = predictionStep(500, 5000, 'then Patroni reacquires the leader key and starts Postgres within 5 s');

/** Patroni loses a second on each connection to a dead etcd member, and tries some again to refresh its member list. */
const deadEtcdConnectMs = 4000;
/** Allows for Patroni's last etcd request to run past retry_timeout, and for Postgres to stop. */
const demotionMs = 2000;

/**
 * Returns the longest time that a leader stays writable after losing etcd: one cycle, a failed attempt to publish its WAL
 * position (retry_timeout / 3 if etcd accepts connections but has no quorum), and then retries for retry_timeout.
 * Measured: 4 to 10.3 s with retry_timeout 5 and loop_wait 2.
 */
export const maxDemotionDelayMs = ({ loopWaitMs, retryTimeoutMs }: { loopWaitMs: number; retryTimeoutMs: number }) =>
  loopWaitMs + retryTimeoutMs / 3 + deadEtcdConnectMs + retryTimeoutMs + demotionMs;

/** Without the DCS the leader demotes itself, and reacquires the leader key when the DCS is back. */
function predictDcsOutage(settings: PredictionSettings, input: PredictionInput, dcs: DcsImpact): DowntimePrediction {
  // Failsafe mode needs every Patroni member, so it helps only with etcd: a drill breaks other stores via a member.
  if (settings.failsafe && dcs.kind === 'etcd')
    return predictNoDowntime('with failsafe_mode, the leader stays while it can reach every member');
  return sumPredictionSteps([
    ...assumedDefaultsNote(settings),
    note(`without ${dcs.title} the leader goes read-only within ${formatSecondsRange(maxDemotionDelayMs(settings))}`),
    healingPredictionStep(input),
    dcs.etcd?.reelection ?? predictionStep(0, 10_000, `then ${dcs.title} is assumed to have a quorum within 10 s`),
    cycleStep(settings.loopWaitMs, 'Patroni detects that'),
    restartStep,
  ]);
}

const assumedDefaultsNote = ({ assumed }: PredictionSettings): readonly PredictionStep[] =>
  assumed ? [note('Patroni did not report its settings, so its defaults are assumed')] : [];

/**
 * Predicts how long commits wait after a sync standby is lost. Patroni replaces it in its next cycle if the stream
 * broke, or else when the standby's lease expires (patroni/ha.py, process_sync_replication). Returns null if no sync
 * standby is lost.
 */
function predictSyncStandbyLoss(
  { faultedMembers, stackState }: PredictionInput,
  settings: PatroniSettings,
): DowntimePrediction | null {
  const { report, snapshot } = stackState;
  if (settings.synchronousMode === 'off') return null;

  const confirming = (report.patroni?.members ?? []).filter((row) => isSyncRole(row.role)).map((row) => row.name);
  const lost = faultedMembers.filter(
    ({ system, name, fault }) => system === 'patroni' && confirming.includes(name) && makesMemberUnavailable(fault),
  );
  if (lost.length === 0) return null;

  const leaderStatus = snapshot.patroni?.find((member) => member.name === report.patroni?.leader)?.postgres.value;
  const { needed } = parseSyncStandbyNames(leaderStatus?.synchronousStandbyNames ?? '');
  const remaining = confirming.length - lost.length;
  if (settings.synchronousMode === 'quorum' && remaining >= needed) {
    return predictNoDowntime(`${plural(remaining, 'standby')} can still confirm commits; the quorum is ${needed}`);
  }

  const { ttlMs, loopWaitMs } = settings;
  const expiry = `its lease expires after ${formatSecondsRange(ttlMs - loopWaitMs, ttlMs)}`;
  // A standby that falls silent leaves its stream open, so Patroni waits for its lease to expire.
  const isSilent = lost.some(({ fault }) => causesPeerTimeouts(fault));
  const detection = isSilent
    ? [governedByTtl(predictionStep(Math.max(0, ttlMs - loopWaitMs), ttlMs + 500, expiry), ttlMs)]
    : [];

  return sumPredictionSteps([
    note('commits wait for the sync standby'),
    ...detection,
    cycleStep(loopWaitMs, 'Patroni drops it'),
    predictionStep(0, 1000, 'Postgres applies the change within 1 s'),
  ]);
}
