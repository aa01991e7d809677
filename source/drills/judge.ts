import { count, plural } from '../base/format.ts';
import type { DrillVerdict, Expectation, SystemResult } from '../systems/kit/drills/types.ts';
import { limit, seconds, span } from './words.ts';

/** A system's measurements and the expectation that they are judged against. */
export type Measurement = Pick<
  SystemResult,
  'system' | 'predicted' | 'phases' | 'outageMs' | 'twoPrimariesMs' | 'leaderBefore' | 'leaderAfter'
> & {
  readonly expects: Expectation;
  readonly writes: Pick<SystemResult['writes'], 'acked' | 'lost' | 'unexpected' | 'durability'>;
  /** The acknowledgement times of the writes that survived, in ms since the injection (negative before it). */
  readonly survivedMs: readonly number[];
  /** For a drill that should block all writes until healed: the time by which they must stop, in ms since the injection. */
  readonly stopsByMs: number;
  /** Writes are intermittent and have no single recovery time, so the longest gap is judged instead. */
  readonly fitful: boolean;
  /** The ledger reached its capacity before the drill ended. */
  readonly full: boolean;
  /** The time since the last acknowledged write when the drill ended. */
  readonly stalledMs?: number;
};

export type Evidence = {
  /** The reasons why the drill was not run. Empty if it ran. */
  readonly missing: readonly string[];
  /** The user stopped the drill early. */
  readonly stopped: boolean;
  /** Another process undid the fault early. */
  readonly meddled: boolean;
  readonly healed: boolean;
  /** When healing began, in ms since the injection. Null if there was nothing to undo. */
  readonly healingMs: number | null;
  readonly systems: readonly Measurement[];
};

export type Judgement = {
  readonly verdict: DrillVerdict;
  /** The explanation, in one or a few sentences. */
  readonly why: string;
  /** In the same order as in the evidence. */
  readonly systems: readonly Pick<SystemResult, 'system' | 'asPredicted' | 'failures'>[];
};

/** When no outage is expected, gaps between writes up to this long are tolerated, in ms. */
const lateMs = 1_000;
/** Writes stalled for this many ms at the end count as a second outage, of unknown length. */
const stalledAtEndMs = 5_000;

/**
 * Computes a drill's verdict. A definite failure takes precedence over missing measurements. A time outside the
 * prediction is mentioned, but is not a failure. Has no side effects.
 */
export function judge(evidence: Evidence): Judgement {
  if (evidence.missing.length > 0) return { verdict: 'not-run', why: sentences(evidence.missing), systems: [] };
  const systems = evidence.systems.map((one) => {
    const unclear = unclearOf(one, evidence);
    return { one, unclear, failures: failuresOf(one, evidence), asPredicted: asPredicted(one, evidence) };
  });
  const failures = [
    ...systems.flatMap((each) => each.failures),
    ...(evidence.healed ? [] : ['Not everything is healed']),
  ];
  const unclear = [
    ...(evidence.stopped ? ['It was stopped before its end'] : []),
    ...(evidence.meddled ? ['Somebody else undid the fault while it was measured'] : []),
    ...systems.flatMap((each) => each.unclear),
    ...(systems.length === 0 ? ['Nothing was measured'] : []),
  ];
  const verdict = failures.length > 0 ? 'failed' : unclear.length > 0 ? 'inconclusive' : 'passed';
  const why =
    verdict === 'passed'
      ? systems.map(({ one, ...each }) => wentWell(one, each.asPredicted, evidence))
      : [...failures, ...unclear];
  return {
    verdict,
    why: sentences(why),
    systems: systems.map(({ one, failures: own, asPredicted: inside }) => ({
      system: one.system,
      failures: own,
      asPredicted: inside,
    })),
  };
}

const sentences = (texts: readonly string[]): string => texts.map((text) => text.replace(/\.?$/, '.')).join(' ');

const wroteBefore = ({ survivedMs, writes }: Measurement): boolean =>
  survivedMs.some((at) => at < 0) || (writes.lost === null && writes.acked > 0);

/** Returns the reasons why a system's result is inconclusive. */
function unclearOf(one: Measurement, { stopped, healingMs }: Evidence): string[] {
  const { system, expects, writes } = one;
  if (!wroteBefore(one)) return [`${system}: no write from before the fault is there to compare with`];
  const soon = expects.outage === 'until-healed' && (healingMs === null || healingMs <= one.stopsByMs);
  const nobody = expects.change !== 'either' && (one.leaderBefore === null || one.leaderAfter === null);
  const { stalledMs = 0 } = one;
  const isStalled = one.phases.writableMs !== null && stalledMs >= stalledAtEndMs && !one.full;
  return [
    ...(isStalled ? [`${system}: writes stopped again ${seconds(stalledMs)} before the drill ended`] : []),
    ...(writes.lost === null
      ? [`${system}: nobody could read back what was written, so what was lost is not known`]
      : []),
    ...(one.full ? [`${system}: the ledger was full before the end: write less often, with --rate`] : []),
    ...(soon && !stopped ? [`${system}: healed before writes were bound to stop, so nothing was seen`] : []),
    ...(nobody ? [`${system}: who led ${one.leaderBefore === null ? 'before' : 'afterwards'} is not known`] : []),
  ];
}

/** Returns the expectations that a system definitely violated. */
function failuresOf(one: Measurement, { stopped, meddled, healingMs }: Evidence): string[] {
  const { system, expects, writes, outageMs, leaderBefore, leaderAfter } = one;
  const failures: string[] = [];
  if ((writes.unexpected ?? 0) > 0)
    failures.push(`${system}: ${plural(writes.unexpected ?? 0, 'id')} read back that nobody ever wrote`);
  if (expects.loss === 'none' && (writes.lost ?? 0) > 0) failures.push(`${system}: ${lostWords(one)}`);
  // Timing and leader checks are meaningless if the drill was cut short, was interfered with, or has no baseline.
  if (stopped || meddled || one.full || !wroteBefore(one)) return failures;

  const tookMs = recoveryMs(one, healingMs);
  if (tookMs === null && writes.lost !== null) failures.push(`${system} did not become writable again`);
  if (tookMs !== null && tookMs > expects.targetMs)
    failures.push(`${system} writable ${seconds(tookMs)} after ${sinceWhat(one)}, target ${limit(expects.targetMs)}`);
  if (one.fitful && outageMs !== null && outageMs > expects.targetMs)
    failures.push(`${system}: writes stopped for ${seconds(outageMs)}, target ${limit(expects.targetMs)}`);

  const mostMs = Math.max(lateMs, one.predicted.maxMs);
  if (expects.outage === 'none' && outageMs !== null && outageMs > mostMs)
    failures.push(`${system}: writes were to go on, but stopped for ${seconds(outageMs)} (at most ${limit(mostMs)})`);
  if (expects.outage === 'until-healed' && healingMs !== null) {
    const wrongly = one.survivedMs.filter((at) => at > one.stopsByMs && at < healingMs);
    if (wrongly.length > 0)
      failures.push(
        `${system}: no write was to last before the healing, but ${count(wrongly.length)} did, the first ${seconds(Math.min(...wrongly))} after the fault`,
      );
  }

  if (leaderBefore !== null && leaderAfter !== null) {
    if (expects.change === 'new-leader' && leaderAfter === leaderBefore)
      failures.push(`${system}: a new leader was expected, but ${leaderBefore} leads as before`);
    if (expects.change === 'same-leader' && leaderAfter !== leaderBefore)
      failures.push(`${system}: ${leaderBefore} was expected to stay leader, but ${leaderAfter} leads`);
  }
  return failures;
}

/** Returns the recovery time. For a system that is kept down on purpose, it counts from the start of healing. */
function recoveryMs({ expects, phases }: Measurement, healingMs: number | null): number | null {
  if (phases.writableMs === null) return null;
  return expects.outage === 'until-healed' ? Math.max(0, phases.writableMs - (healingMs ?? 0)) : phases.writableMs;
}
const sinceWhat = ({ expects }: Measurement): string =>
  expects.outage === 'until-healed' ? 'the healing' : 'the fault';

/** Whether the measured time is within the prediction. Null if it was not measured. */
function asPredicted(one: Measurement, { stopped, meddled }: Evidence): boolean | null {
  if (stopped || meddled || one.full || !wroteBefore(one)) return null;
  const { predicted, outageMs, phases } = one;
  if (predicted.maxMs === 0) return outageMs === null ? null : outageMs <= lateMs;
  if (one.fitful) return outageMs === null ? null : outageMs <= predicted.maxMs;
  return phases.writableMs === null
    ? null
    : phases.writableMs >= predicted.minMs && phases.writableMs <= predicted.maxMs;
}

function wentWell(one: Measurement, inside: boolean | null, { healingMs }: Evidence): string {
  const { system, expects, predicted, outageMs, phases, twoPrimariesMs, writes } = one;
  const either = 'either the stack or the model is wrong';
  const fits = inside === false ? `: ${either}` : '';
  const went =
    one.fitful && predicted.maxMs > 0
      ? `${system}: writes stopped for ${seconds(outageMs)} at most, predicted up to ${limit(predicted.maxMs)}${fits}`
      : predicted.maxMs === 0
        ? inside === false
          ? `${system} was to go on taking writes, but they stopped for ${seconds(outageMs)}: ${either}`
          : `${system}: writes went on (longest gap ${seconds(outageMs)})`
        : inside === false
          ? `${system} writable after ${seconds(phases.writableMs)}, predicted ${span(predicted)}: ${either}`
          : expects.outage === 'until-healed'
            ? `${system} took no writes until it was healed, as expected, and was writable ${seconds(recoveryMs(one, healingMs))} after that`
            : `${system} writable after ${seconds(phases.writableMs)} (target ${limit(expects.targetMs)}, predicted ${span(predicted)})`;
  const two = twoPrimariesMs > 0 ? [`two members took writes for ${seconds(twoPrimariesMs)}`] : [];
  const lost = (writes.lost ?? 0) > 0 ? lostWords(one) : 'no acknowledged write lost';
  return [went, ...two, lost].join(inside === false ? '; ' : ', ');
}

const lostWords = ({ writes }: Measurement): string =>
  `${count(writes.lost)} of ${count(writes.acked)} acknowledged writes lost (${writes.durability})`;
