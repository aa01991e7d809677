/** Runs one sequence on a healthy stack: the faults, the judgement of the screen, and the recovery. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Client } from './client.ts';
import { applyFault, runPatronictl } from './faults.ts';
import { listMembers, type System, stores, systems } from './members.ts';
import { createObserver, type Observer } from './observer.ts';
import {
  computeTolerances,
  findReasonToStop,
  isChangeDue,
  isInMaintenance,
  judgeClaims,
  judgeLeaders,
  listLeaders,
  listSyncStandbys,
  type Observation,
  type Problem,
  parseClaims,
} from './oracles.ts';
import { closeLayers, internalError, type PlanOutcome, runOfferedPlan, type Screen } from './screen.ts';
import type { Fault, Sequence } from './sequence.ts';
import { describeResources, hasNetwork, listUnreachable, readContainers, runProduct, type Stack } from './stack.ts';
import { listWritesOfLastLeader, listWritesToKeep } from './writes.ts';

export type Setting = {
  readonly stack: Stack;
  readonly client: Client;
  readonly screen: Screen;
  /** Multiplies every time limit. */
  readonly slowness: number;
};

export type DayResult = {
  /** The faults with their members, such as `stop redis2+redis3`. */
  readonly faults: string[];
  readonly problems: Problem[];
  /** What happened without being a failure. */
  readonly notes: string[];
  /** Every step, write and judged screen, with its time. */
  readonly log: string[];
  confirmations: number;
  /** Whether the next sequence can use the stack as it is. */
  isHealthy: boolean;
};

type Day = Setting & {
  readonly observer: Observer;
  readonly result: DayResult;
  readonly log: (text: string) => void;
  /** Until when a silent fault may go unnoticed by the members, or be worked around by paws-top. */
  silentUntil: number;
};

const limitsMs = {
  /** Patroni's lease lasts 20 s, and a promotion follows. */
  election: 45_000,
  /** How long the screen may lag behind a stack that no longer changes. */
  screenLag: 20_000,
  settling: 120_000,
  plan: 240_000,
  /** A start in maintenance mode. It is half of the time after which the product gives up. */
  hopelessPlan: 90_000,
  health: 90_000,
};
/** For how long the facts must stay the same, and the screen must agree with them. */
const agreementMs = 4_000;
/** paws-top's connections to a disconnected member time out first, and its tunnel reaches the member after that. */
const disconnectionMs = 13_000;
const samplePauseMs = 700;

export async function runDay(sequence: Sequence, setting: Setting): Promise<DayResult> {
  const result: DayResult = { faults: [], problems: [], notes: [], log: [], confirmations: 0, isHealthy: false };
  const log = (text: string) => void result.log.push(`${new Date().toISOString()} ${text}`);
  const day: Day = { ...setting, result, log, observer: createObserver({ ...setting, log }), silentUntil: 0 };
  try {
    await applyFaults(day, sequence.faults);
    await recover(day, sequence.recovery);
  } catch (error) {
    report(day, [{ code: 'aborted', text: error instanceof Error ? error.message : String(error) }]);
  }
  report(day, setting.screen.takeProblems());
  return result;
}

function report({ result, log, screen }: Day, problems: readonly Problem[]): void {
  if (problems.length === 0) return;
  result.problems.push(...problems);
  log(`${problems.map(({ code, text }) => `PROBLEM ${code}: ${text}`).join('\n')}\n${screen.terminal.screen()}`);
}

async function applyFaults(day: Day, faults: readonly Fault[]): Promise<void> {
  const { observer, result, client } = day;
  // A sequence that was aborted may have left a dialog open.
  await closeLayers(day.screen.terminal);
  const cleared = await client.ask('clear');
  if (cleared.error !== undefined) throw new Error(`cannot prepare the table and the key: ${cleared.error}`);
  const start = await waitUntilHealthy(day);
  if (start === null) throw new Error('the stack was not healthy before the first fault');
  await observer.writeAndReplicate();

  for (const fault of faults) {
    const { kind, targets } = fault;
    const members = targets.map(({ system, rank }) => rankMembers(start, system)[rank] ?? '');
    result.faults.push(`${kind} ${members.join('+')}`.trim());
    day.log(`FAULT ${result.faults.at(-1)}`);
    await applyFault(kind, members, day);

    if (kind === 'delete-volume') for (const member of members) observer.history.deletedVolumes.add(member);
    if (kind === 'maintenance') observer.history.isInMaintenance = true;
    if (kind === 'disconnect') day.silentUntil = performance.now() + disconnectionMs;
    if (fault.settles || fault === faults.at(-1)) report(day, await settleAndJudge(day));
    await observer.writeAndReplicate();
  }
}

function rankMembers(start: Observation, system: System): string[] {
  return [...new Set([...listLeaders(start, system), ...listSyncStandbys(start), ...listMembers(system)])].filter(
    (member) => listMembers(system).includes(member),
  );
}

/** Observes until the stack no longer changes, and the screen has either agreed for a while or stayed wrong. */
async function settleAndJudge(day: Day): Promise<Problem[]> {
  const { observer, screen, slowness } = day;
  const begun = performance.now();
  let facts = '';
  let stableSince = begun;
  let wrongAt = begun;

  while (!screen.hasExited()) {
    const observation = await observer.observe();
    const claims = parseClaims(screen.terminal.screen());
    const problems = judgeClaims(claims, observation);
    const now = performance.now();
    const current = JSON.stringify({ canWrite: observation.canWrite, canLose: computeTolerances(observation) });
    day.log(`facts ${current}; screen ${JSON.stringify(claims)}`);

    const isDue = isChangeDue(observation, observer.history) && now - begun < limitsMs.election * slowness;
    if (current !== facts || isDue) stableSince = now;
    facts = current;
    if (problems.length > 0) wrongAt = now;

    if (problems.length > 0 && now - stableSince > limitsMs.screenLag * slowness) return problems;
    if (now - Math.max(stableSince, wrongAt) >= agreementMs && now >= day.silentUntil) break;
    if (now - begun > limitsMs.settling * slowness)
      return [{ code: 'not-settled', text: `the facts keep changing: ${facts}` }];
    await pause(samplePauseMs);
  }
  day.log(`SETTLED\n${screen.terminal.screen()}`);
  return [];
}

async function recover(day: Day, recovery: Sequence['recovery']): Promise<void> {
  const { stack, observer, result } = day;
  const { history } = observer;
  const before = stores.map((store) => ({
    store,
    toKeep: listWritesToKeep(history.writes[store]),
    ofLastLeader: listWritesOfLastLeader(history.writes[store]),
    acknowledged: [...history.writes[store].acknowledged],
  }));

  // After a restart of the engine, everything may be running again.
  const needsPlan = listUnreachable(await readContainers(stack)).length > 0;
  if (needsPlan && !(await followPlan(day, recovery))) return;
  if (history.isInMaintenance) await endMaintenance(day);
  result.isHealthy = (await waitUntilHealthy(day)) !== null;
  if (!result.isHealthy) return;

  for (const { store, toKeep, ofLastLeader, acknowledged } of before) {
    const record = history.writes[store];
    const kept = listWritesOfLastLeader(record);
    const lost = [...record.acknowledged].filter((id) => !kept.includes(id));
    const lostByPlan = lost.filter((id) => toKeep.includes(id));
    if (lostByPlan.length > 0)
      report(day, [
        { code: 'lost-writes', text: `${store} lost ${lostByPlan.length} of ${toKeep.length}: ${lostByPlan}` },
      ]);

    const otherLosses = {
      'in a failover before the plan': lost.filter((id) => acknowledged.includes(id) && !ofLastLeader.includes(id)),
      'with the deleted volumes': lost.filter((id) => ofLastLeader.includes(id) && !toKeep.includes(id)),
      'that it acknowledged during the plan': lost.filter((id) => !acknowledged.includes(id)),
    };
    for (const [when, ids] of Object.entries(otherLosses))
      if (ids.length > 0) result.notes.push(`${store} lost ${ids.length} writes ${when}`);
  }
}

/** Returns whether the stack should now become healthy. */
async function followPlan(day: Day, recovery: Sequence['recovery']): Promise<boolean> {
  const { stack, observer, result, screen } = day;
  const reasonToStop = findReasonToStop(observer.history);
  const resources = await describeResources(stack);
  const begun = performance.now();
  const plan = await writeDuring(day, () => runPlan(day, recovery));
  const planMs = performance.now() - begun;
  result.confirmations = plan.confirmations;
  if (plan.confirmations > 1) result.notes.push(`the dialog asked ${plan.confirmations} times`);
  day.log(`PLAN ${plan.result}\n${plan.output}`);
  if (!screen.hasExited()) await closeLayers(screen.terminal);

  const fail = (code: Problem['code'], text: string): false => {
    report(day, [{ code, text }]);
    return false;
  };
  if (recovery === 'up' && internalError.test(plan.output)) return fail('internal-error', summarize(plan.output));
  if (plan.result === 'done') {
    const observation = await observer.observe();
    report(day, judgeLeaders(observation));
    const unreachable = listUnreachable(observation.containers);
    return unreachable.length === 0 || fail('not-recovered', `the plan left out ${unreachable.join(', ')}`);
  }
  const [, candidate] = /--candidate[\s│]+(\w+)/.exec(plan.output) ?? [];
  if (reasonToStop !== null && candidate !== undefined) {
    result.notes.push(`the plan asked for a failover: ${reasonToStop}`);
    reportLateFix(day, planMs);
    await runPatronictl(stack, 'failover', '--force', '--candidate', candidate);
    return true;
  }
  // A failure that has nothing to do with the volumes is not excused by them.
  if (reasonToStop !== null && /\bvolumes?\b/.test(plan.output)) {
    result.notes.push(`the plan stopped: ${reasonToStop}`);
    const isUnchanged = (await describeResources(stack)) === resources;
    return isUnchanged ? false : fail('stopped-after-changes', 'the plan changed the stack before it stopped');
  }
  if (plan.result === 'not-offered') return fail('no-plan', 'the first cause offers no action');
  if (!observer.history.isInMaintenance || !namesResume(plan.output))
    return fail('plan-failed', summarize(plan.output));
  reportLateFix(day, planMs);
  return true;
}

function reportLateFix(day: Day, planMs: number): void {
  if (planMs > limitsMs.hopelessPlan * day.slowness)
    report(day, [{ code: 'waited-in-vain', text: `the plan named its fix after ${Math.round(planMs / 1000)} s` }]);
}

/** A dialog may wrap the command. */
const namesResume = (output: string): boolean => /patronictl[\s│]+resume/.test(output);

function summarize(output: string): string {
  const start = output.search(/✖ Failed after|cannot run now|Type \S+ and press|^paws-top: /m);
  const text = start < 0 ? output.slice(-200) : output.slice(start);
  return text.replace(/[\s│─╰╯]+/g, ' ').slice(0, 200);
}

async function runPlan({ stack, screen, slowness }: Day, recovery: Sequence['recovery']): Promise<PlanOutcome> {
  const timeoutMs = limitsMs.plan * slowness;
  if (recovery === 'screen' && !screen.hasExited()) return runOfferedPlan(screen.terminal, timeoutMs);

  const { code, signal, stdout, stderr } = await runProduct(stack, ['up', 'full', '--yes'], timeoutMs);
  if (signal !== null) throw new Error(`up did not end within ${timeoutMs / 1000} s:\n${stdout}${stderr}`);
  return { result: code === 0 ? 'done' : 'stopped', output: stdout + stderr, confirmations: 0 };
}

/** The client keeps writing during the work, unless the work has to create its network. */
async function writeDuring<T>({ stack, observer }: Day, work: () => Promise<T>): Promise<T> {
  let isWorking = await hasNetwork(stack);
  async function keepWriting(): Promise<void> {
    while (isWorking) {
      await observer.write();
      await pause(samplePauseMs);
    }
  }
  const stopWriting = () => {
    isWorking = false;
  };
  const [outcome] = await Promise.all([work().finally(stopWriting), keepWriting()]);
  return outcome;
}

/** The user chose the mode, so the plan must leave it on, and paws-top must print the command that ends it. */
async function endMaintenance(day: Day): Promise<void> {
  const deadline = performance.now() + limitsMs.screenLag * day.slowness;
  while (!isInMaintenance(await day.observer.observe())) {
    if (performance.now() > deadline)
      return report(day, [{ code: 'ended-maintenance', text: 'no member is in maintenance mode after the plan' }]);
    await pause(samplePauseMs);
  }

  const { terminal } = day.screen;
  terminal.press('f');
  await terminal
    .waitFor(namesResume, limitsMs.health * day.slowness)
    .catch(() => report(day, [{ code: 'no-fix', text: 'the first cause does not name patronictl resume' }]));
  await closeLayers(terminal);
  await runPatronictl(day.stack, 'resume');
  day.observer.history.isInMaintenance = false;
}

const fullTolerances = { etcd: 1, patroni: 1, redis: 2, sentinel: 1 };

function isHealthy(observation: Observation): boolean {
  const tolerances = computeTolerances(observation);
  return (
    listUnreachable(observation.containers).length === 0 &&
    systems.every((system) => tolerances[system] >= fullTolerances[system]) &&
    Object.values(observation.members).every(({ isWorking }) => isWorking) &&
    stores.every((store) => listLeaders(observation, store).length === 1)
  );
}

/** Waits until every member works and the screen says so. Otherwise it reports a problem, and returns null. */
async function waitUntilHealthy(day: Day): Promise<Observation | null> {
  const { observer, screen, slowness } = day;
  const deadline = performance.now() + limitsMs.health * slowness;
  for (;;) {
    const wasOk = parseClaims(screen.terminal.screen()).verdict === 'OK';
    const observation = await observer.observe();
    const claims = parseClaims(screen.terminal.screen());
    const isOk = claims.verdict === 'OK';
    // Requiring the counts also proves that they can be read from the header.
    const showsTolerances = systems.every((system) => claims.systems[system] === fullTolerances[system]);
    if (isHealthy(observation) && ((isOk && showsTolerances) || screen.hasExited())) return observation;

    const problems = wasOk && isOk && !screen.hasExited() ? judgeLeaders(observation) : [];
    if (performance.now() > deadline) {
      const facts = JSON.stringify({ canWrite: observation.canWrite, canLose: computeTolerances(observation) });
      problems.push({
        code: isOk ? 'false-ok' : 'not-recovered',
        text: `screen ${JSON.stringify(claims)}; facts ${facts}`,
      });
    }
    report(day, problems);
    if (problems.length > 0) return null;
    await pause(samplePauseMs);
  }
}
