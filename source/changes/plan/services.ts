/** Plans `up`, `start` and their keys, and the parts that every plan with Compose's calls has. Pure. */
import { formatList } from '../../base/format.ts';
import { servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import type { StartOrder } from '../../systems/contract/actions/start-order.ts';
import type { Blocker } from '../blockers.ts';
import { isImageCall } from '../compose/calls.ts';
import type { PreparedChange } from '../compose/prepare.ts';
import { exists } from '../compose/select.ts';
import { describeStackInTheWay, listStacksInTheWay } from '../included/in-the-way.ts';
import type { ComposeStart, ServicesObservation } from '../observe/compose.ts';
import type { StartOptions } from '../request.ts';
import type { Step } from '../steps/kinds.ts';
import type { ReplanStep } from '../steps/step.ts';
import type { AwaitedStack } from '../wait/stack.ts';
import { createPlan, type Plan, type Saves } from './plan.ts';

export function planServices(observed: ServicesObservation, saves: Saves): Plan {
  const { request, start } = observed;
  const { change } = start;
  const steps: readonly Step[] = [
    ...planBeforeStart(start, request.options, saves),
    { kind: 'compose', change },
    ...planWait(observed),
  ];
  const next = { ...request, options: { ...request.options, hasImages: true } };
  return createPlan({
    title: `change of ${formatList(request.services ?? [change.plan.project])}`,
    steps: afterImages([change], { request: next, expected: steps, previous: observed }),
    ...describeStart(start, request.options),
  });
}

function planWait({ request: { awaits }, start: { change } }: ServicesObservation): readonly Step[] {
  if (awaits === 'nothing') return [];
  if (awaits !== 'stack') return [{ kind: 'await', goal: awaits }];
  return [
    { kind: 'await', goal: 'jobs' },
    { kind: 'await', goal: 'proof', ...toAwaitedStack(change) },
  ];
}

export function toAwaitedStack({ launch: { project }, facts, plan, policy }: PreparedChange): AwaitedStack {
  const enabled = servicesInAnyProfile(project.file, facts.profiles);
  const services = enabled.filter(({ name }) => !plan.absentJobs.includes(name));
  return { project, services, trustsHealthChecks: policy.isRepeatable };
}

/** Images come first, and the rest is then planned again, so that the guard sees them before a container changes. */
export function afterImages(
  changes: readonly PreparedChange[],
  rest: Omit<ReplanStep, 'kind' | 'expected'> & { readonly expected: readonly Step[] },
): readonly Step[] {
  const images = planImages(changes);
  return images.length === 0 ? rest.expected : [...images, { ...rest, kind: 'replan' }];
}

export const planImages = (changes: readonly PreparedChange[]): readonly Step[] =>
  changes.filter(({ plan }) => plan.calls.some(isImageCall)).map((change) => ({ kind: 'images', change }));

/** Keeps a copy of whatever a start may overwrite. */
export function planSaveData(order: StartOrder | undefined, { unproven = [] }: Saves): readonly Step[] {
  const { overwritten = [], damagedFiles = [] } = order ?? {};
  return overwritten.length + unproven.length === 0 ? [] : [{ kind: 'save-data', overwritten, damagedFiles, unproven }];
}

const listStopped = ({ blockers }: ComposeStart, { stopsIncluded }: StartOptions): readonly string[] =>
  stopsIncluded ? listStacksInTheWay(blockers) : [];

/** If no member can take over, the change goes on, because it may be a repair. So the guard never counts on this move. */
export function planBeforeStart(start: ComposeStart, options: StartOptions, saves: Saves): readonly Step[] {
  const { change, successors } = start;
  const move = {
    kind: 'move-leaders',
    lines: [],
    isHurried: true,
    ifFailed: 'continuing without a switchover',
    mayFailOver: true,
  } as const;
  return [
    ...listStopped(start, options).map((name): Step => ({ kind: 'stop-included', name })),
    ...planSaveData(change.facts.order, saves),
    ...(successors === null ? [] : [{ ...move, staying: successors }]),
  ];
}

export function describeStart(start: ComposeStart, options: StartOptions) {
  const { change, interruptions } = start;
  const { plan, facts } = change;
  const stopped = listStopped(start, options);
  const blockers: readonly Blocker[] = stopped.length > 0 ? [] : start.blockers;
  return {
    blockers,
    effects: [...stopped.map(describeStackInTheWay), ...plan.effects, ...interruptions],
    losses: plan.losses,
    // The members' volumes are read through their images, so a plan that was made before a pull lacks these.
    risks: facts.order?.losses ?? [],
    table: plan.table,
    // Another project has services of the same names on its network, or it is created from files with a notice.
    needsAttention: plan.sharesNetwork === true || (!facts.services.some(exists) && facts.notices.length > 0),
  };
}
