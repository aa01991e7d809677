import { setTimeout as sleep } from 'node:timers/promises';
import { StackError, toProblem } from '../base/errors.ts';
import type { Report } from '../stack/report.ts';
import { recoveryWaitMs } from '../systems/kit/drills/durations.ts';
import type { Attempt, DrillPlan, Fault, Ledger, Measured, Seen, Watch } from '../systems/kit/drills/types.ts';
import { systems } from '../systems/systems.ts';
import { breakables } from './breakables.ts';
import { behind, partOf, passing, toldBy } from './measured.ts';
import type { Recorder } from './recorder.ts';
import { requestCalled } from './requests.ts';

/** Faults that leave the old primary running and unaware of the failover, so it may still accept writes (split brain). */
const unaware: ReadonlySet<Fault['kind']> = new Set(['pause', 'partition', 'isolate']);

/** Whether the old primary may keep acknowledging writes that will be lost. */
export const leavesOldPrimary = ({ kind }: Fault): boolean =>
  unaware.has(kind) || requestCalled(kind)?.request.leavesOldPrimary === true;

/** Returns the leader of the system (or of a proxy's backend) according to the report. Null if unknown. */
export function leaderOf(report: Report, system: Measured): string | null {
  const [leader] = Object.values(breakables.get(behind(system))?.roles ?? {});
  return leader?.of(report)[0] ?? null;
}

/** Whether the verdict is ok for the system, its backend, and the systems that monitor it: all members are back and agree. */
const isRedundant = ({ report }: Seen, system: Measured): boolean =>
  partOf(report, system) !== null &&
  Object.keys(systems)
    .filter((one) => one === system || one === behind(system) || (toldBy(one) === system && passing(one) === null))
    .every((one) => (partOf(report, one)?.verdict ?? 'ok') === 'ok');

/** Whether the system accepts writes, even if it is degraded. */
export function isWritable({ report }: Seen, system: Measured): boolean {
  const part = partOf(report, behind(system));
  if (part?.writable !== undefined) return part.writable === true;
  return leaderOf(report, system) !== null && part?.verdict !== 'down';
}

type Given = {
  readonly plan: DrillPlan;
  readonly watch: Watch;
  readonly ledgers: readonly Ledger[];
  readonly recorder: Recorder;
  readonly before: Seen;
  readonly injectedAt: number;
  readonly signal: AbortSignal;
};

const lookMs = 100;
/** Writes must succeed for this long before a fault is injected, and for `steadyMs` afterwards to count as resumed. */
const leadInMs = 2_000;
const leadInDeadlineMs = 20_000;
const steadyMs = 1_000;
const hiccupDeadlineMs = 10_000;
/** The time allowed for full recovery after healing. */
const backDeadlineMs = 120_000;

/** Resolves once every ledger's writes are steadily acknowledged. @throws StackError on timeout */
export async function writingSteadily(ledgers: readonly Ledger[], signal: AbortSignal): Promise<void> {
  const flows = (ledger: Ledger): boolean => {
    const acks = ledger.attempts().filter(({ outcome }) => outcome === 'acked');
    return spanOf(acks) >= leadInMs;
  };
  if (await until(() => ledgers.every(flows), leadInDeadlineMs, signal)) return;
  const silent = ledgers.filter((ledger) => !flows(ledger));
  const why = silent.map((ledger) => {
    const last = ledger.attempts().findLast((attempt) => attempt.why !== null)?.why;
    return `${ledger.system} does not acknowledge writes${last == null ? '' : `: ${last}`}`;
  });
  throw new StackError('precondition', why.join('; '));
}

/** Leaves the fault in place for a fixed time, or until every system accepts writes again or has missed its target. */
export async function held(given: Given): Promise<void> {
  const { plan, ledgers, signal } = given;
  const { hold } = plan.drill;
  if (typeof hold === 'object') {
    await until(() => false, hold.ms, signal);
    return;
  }
  const start = performance.now();
  const isDecided = (ledger: Ledger): boolean =>
    writesAgain(ledger, given) || performance.now() - start >= recoveryWaitMs(plan, ledger.system);
  await until(() => ledgers.every(isDecided), Number.POSITIVE_INFINITY, signal);
}

/** Waits briefly for a recent acknowledgement in every ledger, so that a drill does not end during a short stall. */
export async function writesFlow(ledgers: readonly Ledger[], signal: AbortSignal): Promise<void> {
  const flows = (ledger: Ledger): boolean =>
    performance.now() - (ledger.attempts().findLast(({ outcome }) => outcome === 'acked')?.endedAt ?? 0) < steadyMs;
  await until(() => ledgers.every(flows), hiccupDeadlineMs, signal);
}

/** Tracks since when each system has been redundant (monotonic ms; null while it is not), until `stop` is called. */
export function followRedundancy(watch: Watch, systems: readonly Measured[]) {
  const since: Record<Measured, number | null> = {};
  const ended = new AbortController();
  const patient = 2 ** 31 - 1;
  for (const system of systems) {
    const follow = async (): Promise<void> => {
      for (;;) {
        await watch.until((seen) => isRedundant(seen, system), patient, ended.signal);
        since[system] = performance.now();
        await watch.until((seen) => !isRedundant(seen, system), patient, ended.signal);
        since[system] = null;
      }
    };
    follow().catch(() => {}); // rejects when stopped
  }
  return {
    since: (system: Measured): number | null => since[system] ?? null,
    stop: () => ended.abort(),
  };
}

/** Waits until every system is redundant again, and records when. Returns false after two minutes or if the drill is stopped. */
export async function backAgain({
  plan,
  watch,
  ledgers,
  recorder,
  signal,
  injectedAt,
  before,
  redundancy,
}: Given & { readonly redundancy: ReturnType<typeof followRedundancy> }): Promise<boolean> {
  await watch.refresh();
  const healedAt = watch.latest()?.snapshot.at ?? 0;
  const deadline = performance.now() + backDeadlineMs;
  try {
    const systems = await Promise.all(
      ledgers.map(async ({ system }) => {
        const fulfilled = (seen: Seen) => seen.snapshot.at >= healedAt && isRedundant(seen, system);
        const seen = await watch.until(fulfilled, backDeadlineMs, signal);
        const since = redundancy.since(system) ?? 0;
        // A system may recover before the others are healed. One that never lost redundancy counts from the healing.
        if (seen !== null) recorder.redundant(system, since > injectedAt ? since : performance.now());
        return seen !== null;
      }),
    );
    const names = new Set(plan.breaks.flatMap(({ targets }) => targets.flatMap(({ container }) => container || [])));
    // If an unrelated part of the stack was unhealthy before the drill, do not require an overall ok verdict.
    const wasWell = before.report.verdict.level === 'ok';
    const whole = ({ report }: Seen) =>
      (report.verdict.level === 'ok' || !wasWell) &&
      [...names].every((name) => report.containers.some((row) => row.name === name && row.state === 'running'));
    const all = await watch.until(whole, Math.max(0, deadline - performance.now()), signal);
    return systems.every(Boolean) && all !== null;
  } catch (error) {
    if (signal.aborted) return false;
    throw error;
  }
}

/** Reads the ledger's writes back from the agreed primary. Returns null if there is none or the read fails. */
export async function readBack(
  ledger: Ledger,
  seen: Seen | null,
  recorder: Recorder,
): Promise<ReadonlySet<string> | null> {
  const { system } = ledger;
  const primary = seen === null || !isWritable(seen, system) ? null : leaderOf(seen.report, system);
  if (primary === null) {
    recorder.note('paws-top', `${system}: nobody to read the writes back from`);
    return null;
  }
  try {
    const read = await ledger.read(primary);
    recorder.note('paws-top', `${system}: ${read.size} writes read back from ${primary}`);
    return read;
  } catch (error) {
    recorder.note('paws-top', `${system}: the writes could not be read back: ${toProblem(error).message}`);
    return null;
  }
}

/** Whether the expected member has been acknowledging writes sent after the last fault for at least `steadyMs`. */
function writesAgain(ledger: Ledger, { injectedAt, before, plan }: Given): boolean {
  const lastAt = injectedAt + Math.max(0, ...plan.drill.breaks.map(({ afterMs = 0 }) => afterMs));
  const moved = plan.drill.expects[ledger.system]?.change === 'new-leader' && !ledger.spread;
  const old = moved ? leaderOf(before.report, ledger.system) : null;
  return (
    spanOf(
      ledger
        .attempts()
        .filter(({ outcome, sentAt, member }) => outcome === 'acked' && sentAt >= lastAt && member !== old),
    ) >= steadyMs
  );
}

/** Returns the time from the first acknowledgement to the last, or -1 if there is none. */
function spanOf(acks: readonly Attempt[]): number {
  const [first, last] = [acks[0], acks.at(-1)];
  return first === undefined || last === undefined ? -1 : (last.endedAt ?? 0) - (first.endedAt ?? 0);
}

/** Polls until the condition holds. Returns false on timeout or if the drill is stopped. */
async function until(fulfilled: () => boolean, deadlineMs: number, signal: AbortSignal): Promise<boolean> {
  const deadline = performance.now() + deadlineMs;
  while (!signal.aborted && performance.now() < deadline) {
    if (fulfilled()) return true;
    await sleep(lookMs, undefined, { signal }).catch(() => {});
  }
  return false;
}
