/** Turns a request into plans that the guard has judged: observe, plan, guard. It changes nothing. */
import { setTimeout as sleep } from 'node:timers/promises';
import { findDemand, type JudgedPlan, judgeSteps } from './guard.ts';
import { type Observation, observe } from './observe/observation.ts';
import { planChange } from './plan/planners.ts';
import type { Request } from './request.ts';
import type { Session } from './session.ts';

/** Several plans are alternatives, and the first is the safest. */
export type Proposal = {
  readonly request: Request;
  readonly observed: Observation;
  readonly plans: readonly [JudgedPlan, ...JudgedPlan[]];
};

type Options = {
  readonly previous?: Observation | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The alternative that the user has chosen. If it is still on offer, it is the only one. */
  readonly choice?: string | undefined;
  /** Set it to wait for the end of blockers that may pass. It is told what they are. */
  readonly onWait?: (text: string) => void;
  readonly patienceMs?: number;
};

/** Two lease periods, and the Sentinels' wait for a new master. */
const defaultPatienceMs = 60_000;
const retryMs = 500;

async function observeOnceSettled(session: Session, request: Request, options: Options): Promise<Observation> {
  const { signal = new AbortController().signal, onWait, patienceMs = defaultPatienceMs } = options;
  const deadline = performance.now() + patienceMs;
  let observed = await observe(session, request, options.previous, signal);
  for (let hasTold = false; onWait !== undefined && performance.now() < deadline;) {
    const [{ blockers, isSettled = true }] = planChange(observed, {});
    const [blocker] = blockers;
    if ((blocker === undefined && isSettled) || blockers.some(({ mayPass }) => !mayPass)) break;
    if (blocker !== undefined && !hasTold) onWait(`waiting up to ${patienceMs / 1_000} s: ${blocker.message}`);
    hasTold ||= blocker !== undefined;
    await sleep(retryMs, undefined, { signal });
    observed = await observe(session, request, observed, signal);
  }
  return observed;
}

/** @throws StackError */
export async function proposeChange(session: Session, request: Request, options: Options = {}): Promise<Proposal> {
  const observed = await observeOnceSettled(session, request, options);
  const offered = planChange(observed, {});
  const chosen = offered.filter(({ choice }) => choice?.id === options.choice);
  const drafts = chosen.length > 0 ? chosen : offered;
  // The steps of a plan that cannot run may be incomplete, so they are not judged.
  const judgements = await judgeSteps(
    session,
    drafts.map(({ steps, blockers }) => (blockers.length > 0 ? [] : steps)),
  );

  const plans = drafts.map((draft, index): JudgedPlan => {
    const judgement = judgements[index] ?? { dangers: [], warnings: [] };
    const hasSaves = Boolean(judgement.savedFirst?.length || judgement.unproven?.length);
    const plan = (hasSaves ? planChange(observed, judgement)[offered.indexOf(draft)] : null) ?? draft;
    return { ...plan, judgement, demand: findDemand(session, plan, judgement) };
  });
  return { request, observed, plans: plans as [JudgedPlan, ...JudgedPlan[]] };
}
