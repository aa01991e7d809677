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

/** Faults after which the old primary lives on, unaware, and may still take writes. */
const unaware: ReadonlySet<Fault['kind']> = new Set(['pause', 'partition', 'isolate']);

/** Whether the old primary may go on acknowledging what will not last. */
export const leavesOldPrimary = ({ kind }: Fault): boolean =>
  unaware.has(kind) || requestCalled(kind)?.request.leavesOldPrimary === true;

/** Who takes the writes in the end, as the report has it; null while nobody knows. */
export function leaderOf(report: Report, system: Measured): string | null {
  const [leader] = Object.values(breakables.get(behind(system))?.roles ?? {});
  return leader?.of(report)[0] ?? null;
}

/** Every member of the system is back, follows, and is agreed on, also by who only watches over it. */
const isRedundant = ({ report }: Seen, system: Measured): boolean =>
  partOf(report, system) !== null &&
  Object.keys(systems)
    .filter((one) => one === system || one === behind(system) || (toldBy(one) === system && passing(one) === null))
    .every((one) => (partOf(report, one)?.verdict ?? 'ok') === 'ok');

/** Somebody takes the system's writes, whatever else is missing. */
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
/** Writes must flow for so long before anything is broken, and again to count as going on. */
const leadInMs = 2_000;
const leadInDeadlineMs = 20_000;
const steadyMs = 1_000;
const hiccupDeadlineMs = 10_000;
/** Everything must be back so long after the healing. */
const backDeadlineMs = 120_000;

/** Resolves when every ledger's writes are acknowledged. @throws StackError when they are not */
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

/** Waits briefly for a recent acknowledgement in every ledger, so that a drill does not end in the middle of a hiccup. */
export async function writesFlow(ledgers: readonly Ledger[], signal: AbortSignal): Promise<void> {
  const flows = (ledger: Ledger): boolean =>
    performance.now() - (ledger.attempts().findLast(({ outcome }) => outcome === 'acked')?.endedAt ?? 0) < steadyMs;
  await until(() => ledgers.every(flows), hiccupDeadlineMs, signal);
}

/** Since when each system has been redundant, monotonic ms; null: it is not. As the watch tells it, until `stop`. */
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
    follow().catch(() => {}); // stopped
  }
  return {
    since: (system: Measured): number | null => since[system] ?? null,
    stop: () => ended.abort(),
  };
}

/** Waits until every system is redundant again and notes when; false: not within two minutes, or the drill was stopped. */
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
        // One is back before the others are mended; who never was away counts from the healing on.
        if (seen !== null) recorder.redundant(system, since > injectedAt ? since : performance.now());
        return seen !== null;
      }),
    );
    const names = new Set(plan.breaks.flatMap(({ targets }) => targets.flatMap(({ container }) => container || [])));
    // What was not well before, beside that which is drilled, does not have to be afterwards.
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

/** The final read, from the one primary that everybody agrees on; null where there is none. */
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

/** Writes that were sent after the last fault have been acknowledged for a while, by whoever is expected to do so. */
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

/** From the first acknowledgement to the last; -1 without one. */
function spanOf(acks: readonly Attempt[]): number {
  const [first, last] = [acks[0], acks.at(-1)];
  return first === undefined || last === undefined ? -1 : (last.endedAt ?? 0) - (first.endedAt ?? 0);
}

/** Whether it came about within the time; false when it did not, or the drill is stopped. */
async function until(fulfilled: () => boolean, deadlineMs: number, signal: AbortSignal): Promise<boolean> {
  const deadline = performance.now() + deadlineMs;
  while (!signal.aborted && performance.now() < deadline) {
    if (fulfilled()) return true;
    await sleep(lookMs, undefined, { signal }).catch(() => {});
  }
  return false;
}
