import { isSilentFault, makesUnavailable } from '../../kit/drills/fault-kinds.ts';
import { predictNetworkFaults } from '../../kit/drills/prediction-network.ts';
import {
  formatSecondsRange,
  healingStep,
  type PredictionInput,
  predictionOf,
  predictionStep,
  predictNoDowntime,
} from '../../kit/drills/prediction-steps.ts';
import type { Fault, Prediction } from '../../kit/drills/types.ts';
import { sentinelSettings } from '../sentinel/settings.ts';

/** Sentinels query each other every second (sentinel.c, SENTINEL_ASK_PERIOD) and ping as often, or every down-after. */
const sentinelQueryIntervalMs = 1000;
const pingMs = 1000;
/** Interval between a Sentinel's INFO polls (SENTINEL_INFO_PERIOD). */
const infoMs = 10_000;
/** Allowance for the Sentinel timer, which runs at least ten times a second. */
const timerMs = 200;

/** Predicts the write downtime of Redis with Sentinel during a drill (based on redis src/sentinel.c). */
export function predictRedis(question: PredictionInput): Prediction {
  const { broken, seen } = question;
  const master = broken.filter(({ system, name }) => system === 'redis' && name === seen.report.redis?.master);
  const kinds = master.map(({ fault }) => fault.kind);
  if (kinds.includes('redis-switchover')) {
    return predictionOf([
      predictionStep(
        0,
        2000,
        `writes go on until a Sentinel has seen who is to follow, up to ${formatSecondsRange(infoMs)}; then they are held until the replica has them all and is promoted, 2 s at most`,
      ),
    ]);
  }
  if (kinds.includes('sentinel-failover')) {
    const text = 'no vote is needed, so a replica is promoted within 2 s, and until the old master is corrected';
    return predictionOf([predictionStep(0, 2000, `${text}, about 10 s, both take writes`)]);
  }
  const fault = master.map((one) => one.fault).find(triggersFailover);
  if (fault === undefined) {
    const network = predictNetworkFaults(
      broken.filter(({ system }) => system === 'redis'),
      'answers',
    );
    return network ?? predictNoDowntime(noDowntimeReason(question));
  }
  if (!canElect(question)) {
    return predictionOf([predictionStep(0, 0, 'nobody is there who could promote a replica'), healingStep(question)]);
  }
  return predictFailover(fault, question);
}

/** Whether the fault hides the master from the Sentinels. A master cut off only from its replicas remains master. */
const triggersFailover = (fault: Fault): boolean =>
  makesUnavailable(fault) && (fault.kind !== 'partition' || fault.from === 'all' || fault.from.includes('sentinel'));

function predictFailover(fault: Fault, { seen }: PredictionInput): Prediction {
  const { downAfterMs = 30_000, failoverTimeoutMs = 180_000 } = sentinelSettings(seen) ?? {};
  const down = formatSecondsRange(downAfterMs);
  const ping = Math.min(pingMs, downAfterMs);
  const restart = fault.kind === 'restart';
  const detectionStep = isSilentFault(fault)
    ? predictionStep(
        downAfterMs,
        downAfterMs + ping + timerMs,
        `its silence begins with the next PING, within ${formatSecondsRange(ping)}, and is called down after ${down}`,
      )
    : predictionStep(
        restart ? 0 : downAfterMs,
        downAfterMs + timerMs,
        `its connections break at once, and after ${down} without an answer it is called down`,
      );
  return predictionOf([
    ...(restart ? [predictionStep(0, 0, 'back before that, it stays master')] : []),
    detectionStep,
    predictionStep(
      0,
      sentinelQueryIntervalMs,
      'up to 1 s until the Sentinels have agreed, for they ask each other once a second',
    ),
    predictionStep(
      0,
      1000,
      `up to 1 s to vote and promote (a tied vote, which is rare, costs ${formatSecondsRange(2 * failoverTimeoutMs)})`,
    ),
  ]);
}

/** Whether at least one replica and a majority of the Sentinels survive the faults. */
function canElect({ broken, seen: { report } }: PredictionInput): boolean {
  const lostOf = (system: 'redis' | 'sentinel') =>
    broken.filter((one) => one.system === system && makesUnavailable(one.fault)).length;
  const { sentinel, redis } = report;
  if (sentinel === null || redis === null) return false;
  const left = sentinel.quorum.healthy - lostOf('sentinel');
  return left >= Math.max(sentinel.quorum.majority, sentinel.quorum.needed) && redis.members.length > lostOf('redis');
}

function noDowntimeReason({ broken }: PredictionInput): string {
  if (broken.some(({ system, fault }) => system === 'sentinel' && makesUnavailable(fault))) {
    return 'the Sentinels only watch: the master does not miss one of them';
  }
  return broken.some(({ system }) => system === 'redis')
    ? 'replication is asynchronous: the master waits for no replica'
    : 'nothing of Redis is broken';
}
