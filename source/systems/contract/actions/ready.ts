/**
 * Decides whether a stack is ready after a start, a restart, a change of profiles or a drill, and waits until it is. A
 * *goal* selects the findings that count. Those that were there before the change do not.
 */

import { StackError } from '../../../base/errors.ts';
import { formatList } from '../../../base/format.ts';
import { levelRanks } from '../../../base/levels.ts';
import { isAnswer } from '../../../base/reading.ts';
import type { SystemName } from '../../../base/topology.ts';
import { createObstacleReporter } from '../../../base/wait.ts';
import { drillProblemsOf, type Finding, problemsOf, serverProblemsOf } from '../../../model/finding.ts';
import { isSameFinding } from '../../../model/member-reasons.ts';
import type { StackState } from '../../../model/view.ts';
import type { SystemOperations } from './operations.ts';
import { extendWait, limitWait, type Patience } from './patience.ts';
import { containerRowOfTarget, listedMemberOfTarget, memberOfTarget } from './targets.ts';
import type { ActionRunContext, ActionTarget } from './types.ts';

/** `since` is the time of the change in epoch ms, and `before` the state before it. */
export type Baseline = { readonly since: number; readonly before?: StackState };

export type Goal = {
  /** Completes "waiting until". */
  readonly what: string;
  readonly timeoutMs: number;
  readonly listProblems: (state: StackState) => readonly Finding[];
  /** Says what has yet to be seen, although no finding is about it; null if nothing has. */
  readonly findMissing?: (state: StackState, baseline: Baseline) => string | null;
};

/** A change did not cause a problem that was there before it, unless that has become worse. */
function listNewProblems(goal: Goal, state: StackState, before: StackState | undefined): readonly Finding[] {
  const earlier = before === undefined ? [] : problemsOf(before.report.verdict);
  const isOld = (problem: Finding): boolean =>
    earlier.some((other) => isSameFinding(other, problem) && levelRanks[other.level] >= levelRanks[problem.level]);
  return goal.listProblems(state).filter((problem) => !isOld(problem));
}

/** Returns what keeps the stack from being ready, a root cause if there is one; null if it is ready. Pure. */
export function findObstacle(goal: Goal, state: StackState, baseline: Baseline = { since: 0 }): string | null {
  const problems = listNewProblems(goal, state, baseline.before);
  const problem = problems.find(({ cause }) => cause === undefined) ?? problems[0];
  if (problem !== undefined) return problem.text;
  return goal.findMissing?.(state, baseline) ?? (state.snapshot.at < baseline.since ? 'no poll has ended yet' : null);
}

export const isReady = (goal: Goal, state: StackState, baseline?: Baseline): boolean =>
  findObstacle(goal, state, baseline) === null;

export type WaitContext = Pick<ActionRunContext, 'dependencies' | 'signal'> &
  Partial<Pick<ActionRunContext, 'log'>> & { readonly patience?: Patience };

/** Logs a lasting obstacle, and at the end the problems that it has ignored. @throws StackError `timeout` */
export async function waitUntilReady(
  { dependencies, signal, log = () => {}, patience }: WaitContext,
  goal: Goal,
  baseline: Baseline,
): Promise<StackState> {
  const reportObstacle = createObstacleReporter(log);
  let obstacle: string | null = null;
  function check(state: StackState): boolean {
    obstacle = findObstacle(goal, state, baseline);
    if (obstacle !== null) reportObstacle(obstacle);
    return obstacle === null;
  }

  const { what } = goal;
  const wait = (timeoutMs: number, totalMs = timeoutMs): Promise<StackState> =>
    dependencies.waitUntil(check, { timeoutMs, what, signal }).catch(async (error: unknown) => {
      if (!(error instanceof StackError) || error.kind !== 'timeout' || obstacle === null) throw error;
      const moreMs = await extendWait(totalMs, patience);
      if (moreMs > 0) return wait(moreMs, totalMs + moreMs);
      const problem = `timed out after ${totalMs / 1_000} s waiting until ${what}: ${obstacle}`;
      throw new StackError(error.code, `${problem}; \`paws-top status\` shows the cause`);
    });
  const after = await wait(limitWait(goal.timeoutMs, patience));
  for (const { text } of goal.listProblems(after)) log(`as before: ${text}`);
  return after;
}

/** Long enough to start or recover the servers, elect a leader, resume replication and outlast Sentinel's 30 s TILT mode. */
export const stackTimeoutMs = 180_000;
/** The time for one started member or container to become healthy. */
export const healthyTimeoutMs = 120_000;
/** The time for a system's members to agree, once they run. */
const settleTimeoutMs = 60_000;

export const stackGoal: Goal = {
  what: 'the stack is healthy',
  timeoutMs: stackTimeoutMs,
  listProblems: ({ report }) => problemsOf(report.verdict),
};

/** The stack without its clients' own failures, which a change of the servers may be unable to end. */
export const serversGoal: Goal = { ...stackGoal, listProblems: ({ report }) => serverProblemsOf(report.verdict) };

/** The servers alone, while their clients may be stopped. */
export const membersGoal: Goal = {
  ...stackGoal,
  what: 'the servers work',
  listProblems: ({ report }) => drillProblemsOf(report.verdict),
};

/** Lists the problems of a member, or without one those of the system as a whole. */
const listProblemsOf = ({ report }: StackState, system: SystemName, member?: string): readonly Finding[] =>
  problemsOf(report.verdict).filter((problem) => problem.system === system && problem.member === member);

export const createSystemGoal = (system: SystemName, isStable?: SystemOperations['isStable']): Goal => ({
  what: `${system} is stable`,
  timeoutMs: settleTimeoutMs,
  listProblems: (state) => listProblemsOf(state, system),
  findMissing: (state, { before = state, since }) =>
    isStable?.(before, state, since) === false ? 'its members have not caught up' : null,
});

/** A cluster of equal members accepts writes. A rejected login is an answer, but no evidence of that. */
export const createQuorumGoal = (system: SystemName): Goal => ({
  what: `${system} has a quorum`,
  timeoutMs: settleTimeoutMs,
  listProblems: ({ report }) =>
    problemsOf(report.verdict).filter(({ code }) => code === `${system}.no-quorum` || code === `${system}.no-leader`),
  findMissing({ snapshot }) {
    const members = snapshot[system] ?? [];
    return members.length > 0 && !members.some(({ reading }) => reading.status === 'ok')
      ? 'no member can be read'
      : null;
  },
});

/** The target's container, if any, is healthy, and its member, if any, has answered since the change. */
export const createTargetGoal = (target: ActionTarget): Goal => ({
  what: `${target.name} is healthy again`,
  timeoutMs: healthyTimeoutMs,
  listProblems(state) {
    const member = memberOfTarget(target, state);
    return member === null ? [] : listProblemsOf(state, member.system, member.name);
  },
  findMissing(state, { since }) {
    const row = containerRowOfTarget(target, state);
    if (listedMemberOfTarget(target) === null) {
      if (row?.state !== 'running') return `${target.name} is not running`;
      if (row.health === 'starting' || row.health === 'unhealthy')
        return `${target.name} has yet to pass its health check`;
    }

    const member = memberOfTarget(target, state);
    if (member === null) return null;
    const reading = state.snapshot[member.system]?.find(({ name }) => name === member.name)?.reading;
    return reading?.status === 'ok' && (reading.at ?? 0) >= since ? null : `${member.name} has not answered`;
  },
});

type MemberService = { readonly service: string; readonly system: SystemName };

/** Whether all of a service's containers exist, and each member that was found running in them has answered a poll. */
function hasAnswered({ service, system }: MemberService, { snapshot }: StackState): boolean {
  const rows = snapshot.containers.filter((row) => row.service === service);
  if (rows.length === 0 || rows.some(({ state }) => state === 'missing' || state === 'created')) return false;

  const names = rows.filter(({ state }) => state === 'running').map(({ name }) => name);
  const members = (snapshot[system] ?? []).filter(({ container }) => names.includes(container));
  return members.every(({ reading }) => isAnswer(reading));
}

/** Servers that may lack their peers, so that only their answers count. A first start may run init scripts before that. */
export const createAnswerGoal = (services: readonly MemberService[]): Goal => ({
  what: `there is an answer from ${formatList(services.map(({ service }) => service))}`,
  timeoutMs: stackTimeoutMs,
  listProblems: () => [],
  findMissing(state) {
    const silent = services.find((member) => !hasAnswered(member, state));
    return silent === undefined ? null : `${silent.service} has not answered`;
  },
});
