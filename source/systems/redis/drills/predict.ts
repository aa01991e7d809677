import type { DowntimePrediction } from '../../../model/drills/report.ts';
import { causesPeerTimeouts, makesMemberUnavailable } from '../../contract/drills/fault-kinds.ts';
import {
  formatSecondsRange,
  governedBy,
  healingPredictionStep,
  type PredictionInput,
  predictDegradedNetworkDowntime,
  predictionStep,
  predictNoDowntime,
  sumPredictionSteps,
} from '../../contract/drills/prediction-steps.ts';
import type { Fault } from '../../contract/drills/types.ts';
import { longestSentinelTimeouts } from '../sentinel/rules.ts';

/** Sentinels query each other once a second (sentinel.c, SENTINEL_ASK_PERIOD) and ping each node at least as often. */
const sentinelQueryIntervalMs = 1000;
const pingMs = 1000;
/** Interval between a Sentinel's INFO polls (SENTINEL_INFO_PERIOD). */
const infoMs = 10_000;
/** Allowance for the Sentinel timer, which runs at least ten times a second. */
const timerMs = 200;

/**
 * Predicts the write downtime of Redis with Sentinel during a drill (based on redis src/sentinel.c). A prediction is a
 * sum of steps, each with its shortest and longest duration in ms. A step of 0 to 0 only adds an explanation.
 */
export function predictRedisDowntime(input: PredictionInput): DowntimePrediction {
  const { faultedMembers, stackState } = input;
  const faulted = faultedMembers.filter(({ system }) => system === 'redis');
  const masterFaults = faulted.filter(({ name }) => name === stackState.report.redis?.master).map(({ fault }) => fault);
  const kinds = masterFaults.map(({ kind }) => kind);
  if (kinds.includes('redis-switchover')) {
    const wait = `writes continue for up to ${formatSecondsRange(infoMs)}, until a Sentinel is ready to fail over`;
    const text = `${wait}; then writes pause for at most 2 s while a replica is promoted`;
    return sumPredictionSteps([predictionStep(0, 2000, text)]);
  }
  if (kinds.includes('sentinel-failover')) {
    const text = 'a replica is promoted within 2 s without a vote; both masters accept writes for about 10 s';
    return sumPredictionSteps([predictionStep(0, 2000, `${text}, until the old one is demoted`)]);
  }

  const fault = masterFaults.find(triggersFailover);
  if (fault === undefined)
    return predictDegradedNetworkDowntime(faulted, 'answers') ?? predictNoDowntime(noDowntimeReason(input));
  if (canElect(input)) return predictFailover(fault, input);

  const noFailover = predictionStep(0, 0, 'too few Sentinels or replicas remain to fail over');
  return sumPredictionSteps([noFailover, healingPredictionStep(input)]);
}

/** Whether the fault hides the master from the Sentinels. A master cut off only from its replicas remains master. */
const triggersFailover = (fault: Fault): boolean =>
  makesMemberUnavailable(fault) &&
  (fault.kind !== 'partition' || fault.from === 'all' || fault.from.includes('sentinel'));

function predictFailover(fault: Fault, { stackState }: PredictionInput): DowntimePrediction {
  const { downAfterMs = 30_000, failoverTimeoutMs = 180_000 } = longestSentinelTimeouts(stackState) ?? {};
  const downAfter = formatSecondsRange(downAfterMs);
  const pingIntervalMs = Math.min(pingMs, downAfterMs);
  const isRestart = fault.kind === 'restart';

  const silenceText = `the next PING, within ${formatSecondsRange(pingIntervalMs)}, gets no answer, and the master is marked down ${downAfter} later`;
  const closedText = `connections to the master close at once, and it is marked down after ${downAfter} without an answer`;
  const tieText = `a tied vote is rare and adds ${formatSecondsRange(2 * failoverTimeoutMs)}`;
  const detection = causesPeerTimeouts(fault)
    ? predictionStep(downAfterMs, downAfterMs + pingIntervalMs + timerMs, silenceText)
    : predictionStep(isRestart ? 0 : downAfterMs, downAfterMs + timerMs, closedText);
  const tradeOff =
    'A lower value fails over sooner, but lets one slow command or a short network stall cause a failover, which can lose writes.';

  return sumPredictionSteps([
    ...(isRestart ? [predictionStep(0, 0, 'the master keeps its role if it restarts before it is marked down')] : []),
    governedBy(detection, 'down-after-milliseconds', downAfterMs, tradeOff),
    predictionStep(0, sentinelQueryIntervalMs, 'the Sentinels query each other once a second and agree within 1 s'),
    predictionStep(0, 1000, `the vote and the promotion take up to 1 s (${tieText})`),
  ]);
}

/** Whether at least one replica and a majority of the Sentinels survive the faults. */
function canElect({ faultedMembers, stackState: { report } }: PredictionInput): boolean {
  const countLost = (system: 'redis' | 'sentinel') =>
    faultedMembers.filter((member) => member.system === system && makesMemberUnavailable(member.fault)).length;
  const { sentinel, redis } = report;
  if (sentinel === null || redis === null) return false;

  const remainingSentinels = sentinel.quorum.healthy - countLost('sentinel');
  const requiredSentinels = Math.max(sentinel.quorum.majority, sentinel.quorum.needed);
  return remainingSentinels >= requiredSentinels && redis.members.length > countLost('redis');
}

function noDowntimeReason({ faultedMembers }: PredictionInput): string {
  if (faultedMembers.some(({ system, fault }) => system === 'sentinel' && makesMemberUnavailable(fault))) {
    return 'Sentinels only monitor, so losing one does not affect writes';
  }
  return faultedMembers.some(({ system }) => system === 'redis')
    ? 'replication is asynchronous, so the master does not wait for replicas'
    : 'the drill does not affect Redis';
}
