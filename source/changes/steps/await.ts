/** The one step that waits. Its `goal` says for what, and `wait/` has the criteria. */
import { StackError } from '../../base/errors.ts';
import type { SystemName } from '../../base/topology.ts';
import type { SystemOperations } from '../../systems/contract/actions/operations.ts';
import { createSystemGoal, createTargetGoal, waitUntilReady } from '../../systems/contract/actions/ready.ts';
import type { ForgetMembersStep } from '../../systems/contract/actions/scale-down.ts';
import type { ActionTarget } from '../../systems/contract/actions/types.ts';
import { summariseChanges } from '../compose/describe.ts';
import { withDiagnosis } from '../wait/diagnosis.ts';
import { createPatience } from '../wait/log-progress.ts';
import { listApplications, waitForCluster, waitUntilSound } from '../wait/members.ts';
import { type AwaitedContainer, waitUntilServing } from '../wait/readiness.ts';
import { waitForHealthyServices } from '../wait/services.ts';
import { type AwaitedStack, waitForStack } from '../wait/stack.ts';
import { waitForStackHealthy } from '../wait/stack-healthy.ts';
import { waitForRequested, waitForStarted } from '../wait/started.ts';
import {
  changesNothing,
  type Result,
  type StepContext,
  type StepKind,
  toChangeProgress,
  withStartContext,
} from './step.ts';

/** Containers that were started or restarted one by one. */
type Targets = {
  readonly goal: 'targets';
  /** They must be healthy, and their members must answer. */
  readonly targets: readonly ActionTarget[];
  /** It must then be stable, before it loses another member. */
  readonly system?: { readonly name: SystemName; readonly isStable: SystemOperations['isStable'] } | undefined;
  /** With `later`, an application that does not serve is checked again by the wait that has `last`. */
  readonly ports: 'never' | 'now' | 'later' | 'last';
  /** Completes a sentence that begins with a target's name. */
  readonly outcome?: string;
};

export type Goal =
  /** What Compose has just started: only its `jobs`, its `containers`, or also its servers' answers. See `waitForRequested`. */
  | { readonly goal: 'jobs' | 'containers' | 'started' | 'requested' }
  /** The services are `healthy`, or the stack also gives the `proof` that `up` promises. */
  | ({ readonly goal: 'healthy' | 'proof' } & AwaitedStack)
  /** The verdict is ok. After a change of members, the `rules` make the others forget those that are gone. */
  | { readonly goal: 'verdict'; readonly rules?: readonly ForgetMembersStep[] }
  /** These containers are `serving`, or their servers are also as `sound` as before. */
  | { readonly goal: 'serving' | 'sound'; readonly containers: readonly AwaitedContainer[] }
  | Targets;

/** Only a wait with a `text` is a line of the plan. */
export type AwaitStep = Goal & { readonly kind: 'await'; readonly text?: string };

function waitForTargets({ targets, system, ports, outcome }: Targets, context: StepContext): Promise<Partial<Result>> {
  const baseline = { since: Date.now(), ...(context.result.before && { before: context.result.before }) };
  return withStartContext(context, async (start) => {
    const serve = async (some: readonly ActionTarget[]) =>
      waitUntilServing(context.session, await listApplications(start.dependencies, some), {
        ...toChangeProgress(context),
        signal: context.signal,
      });
    for (const target of targets) await waitUntilReady(start, createTargetGoal(target), baseline);
    if (system !== undefined) await waitUntilReady(start, createSystemGoal(system.name, system.isStable), baseline);

    const postponed = [...context.result.postponed];
    const unread = await serve(ports === 'never' ? [] : targets).catch((error: unknown) => {
      if (ports !== 'later' || context.signal.aborted || !(error instanceof StackError)) throw error;
      postponed.push(...targets);
      return [];
    });
    const unreadLater = ports === 'last' ? await serve(postponed) : [];
    for (const { name } of outcome === undefined ? [] : targets) start.log(`${name} ${outcome}`);
    return { postponed, before: undefined, unread: [...unread, ...unreadLater] };
  });
}

async function waitForCompose(goal: 'jobs' | 'containers' | 'started' | 'requested', context: StepContext) {
  const { session, signal, result } = context;
  const progress = { ...toChangeProgress(context), signal };
  const change = result.applied.at(-1);
  if (change === undefined) return [];
  if (goal === 'started') return waitForStarted(session, change, result.started, progress);
  if (goal === 'requested') {
    const unread = await waitForRequested(session, change, result.started, progress);
    context.progress.done(summariseChanges(change.plan.changes));
    return unread;
  }
  const awaited = result.started.filter(({ mustComplete }) => mustComplete || goal === 'containers');
  return waitUntilServing(session, awaited, progress);
}

async function wait(step: AwaitStep, context: StepContext): Promise<Partial<Result>> {
  const { session, progress, signal } = context;
  switch (step.goal) {
    case 'targets':
      return waitForTargets(step, context);
    case 'proof': {
      const unread = await waitForStack(step, context);
      // The screen has no test write to send, but knows the verdict.
      if (session.connection !== null) await wait({ kind: 'await', goal: 'verdict' }, context);
      return { unread };
    }
    case 'healthy':
      await waitForHealthyServices({
        ...step,
        platform: session.engine.platform,
        timeoutMs: session.proof?.timeoutMs,
        patience: createPatience(session),
        progress,
        signal,
      });
      return {};
    case 'verdict':
      await withStartContext(context, (start) =>
        step.rules === undefined ? waitForStackHealthy(start, Date.now()) : waitForCluster(start, step.rules),
      );
      return {};
    case 'serving':
      return { unread: await waitUntilServing(session, step.containers, { ...toChangeProgress(context), signal }) };
    case 'sound':
      await withStartContext(context, (start) => waitUntilSound(start, step.containers));
      return {};
    default:
      return { unread: await waitForCompose(step.goal, context) };
  }
}

export const awaiting: StepKind<AwaitStep> = {
  ...changesNothing,
  describe: ({ text }) => (text === undefined ? [] : [{ kind: 'await', names: [], text, commands: [] }]),
  async run(step, context) {
    const { unread = [], ...rest } = await withDiagnosis(context.session, context.signal, () => wait(step, context));
    // A later wait for other containers says nothing about those that an earlier one could not check.
    return { ...rest, unread: [...new Set([...context.result.unread, ...unread])] };
  },
};
