/**
 * Plans a stop, restart, pause, removal or replacement: one container at a time, and the leader last. There is a plan for
 * each choice: `handover` switches over before the leader goes down, `anyway` accepts the downtime, and `go` is the only
 * one if there is nothing to decide. Pure.
 */

import { formatList } from '../../base/format.ts';
import { storageKeyOf } from '../../base/topology.ts';
import type { StackState } from '../../model/view.ts';
import type { LeadershipOperations, MemberOutage } from '../../systems/contract/actions/operations.ts';
import { cancelChoice } from '../../systems/contract/actions/preview.ts';
import {
  containerRowOfTarget,
  formatTargetNames,
  memberOfTarget,
  sortForShutdown,
} from '../../systems/contract/actions/targets.ts';
import type { ActionTarget } from '../../systems/contract/actions/types.ts';
import type { Blocker } from '../blockers.ts';
import { describeOutageEffects } from '../containers/effects.ts';
import { describeSkippedHooks, findHooks, groupByDependencies } from '../containers/hooks.ts';
import type { ComposeStart } from '../observe/compose.ts';
import type { ContainersObservation, Outage, ReplaceObservation } from '../observe/containers.ts';
import type { ContainersRequest } from '../request.ts';
import { type Controlled, participles } from '../steps/control.ts';
import type { Step } from '../steps/kinds.ts';
import { planControl } from './control.ts';
import { createPlan, type Plan, type Saves } from './plan.ts';
import { planResume } from './resume.ts';
import { planImages, planSaveData, planServices } from './services.ts';

type Target = ActionTarget & Pick<Controlled, 'service'>;
/** The targets that go down together: one, or all replicas of a service whose hooks Compose runs. */
type Turn = readonly [Target, ...Target[]];

const leadershipOf = ({ systems }: Outage, name: string | undefined): LeadershipOperations | undefined =>
  systems.find(({ system }) => system === name)?.leadership;

const listMemberNames = (targets: readonly ActionTarget[], state: StackState): readonly string[] =>
  targets.map((target) => memberOfTarget(target, state)?.name ?? target.name);

/** Follows `depends_on`. Even without it, applications stop before the members that they use, and restart after them. */
function sortTargets(
  observed: Outage,
  { verb, isTemporary }: MemberOutage,
  given: readonly ActionTarget[],
): readonly Target[] {
  const { state, services } = observed;
  const targets = given.map((target) => ({ ...target, service: containerRowOfTarget(target, state)?.service ?? null }));
  const groups = groupByDependencies(services, targets);
  const byFiles = (isTemporary ? groups : groups.toReversed()).flat();
  const leaderLast = sortForShutdown(byFiles, state, (system) => leadershipOf(observed, system)) as readonly Target[];
  if (verb === 'recreate') return leaderLast;
  const rank = (target: Target): number => Number((memberOfTarget(target, state) === null) === isTemporary);
  return leaderLast.toSorted((a, b) => rank(a) - rank(b));
}

/** The members that are `stayingDown` cannot take over. The `restarting` ones can: they restart before the leader. */
function listSwitchoverCommands(
  leadership: LeadershipOperations,
  { stayingDown, restarting }: Readonly<Record<'stayingDown' | 'restarting', readonly string[]>>,
  state: StackState,
): readonly string[] {
  const leader = leadership.leader(state.report);
  let [candidate] = leadership.candidates(state, stayingDown);
  // A candidate that restarts first loses its place. Patroni, for example, then picks another synchronous standby.
  if (candidate === undefined || restarting.includes(candidate))
    candidate = leadership.nextCandidate?.(state, stayingDown) ?? candidate;
  return leader === null || candidate === undefined ? [] : leadership.switchoverCommands({ leader, candidate }, state);
}

type Sequence = {
  readonly observed: Outage;
  readonly outage: MemberOutage;
  readonly turns: readonly Turn[];
  readonly choice: string;
};

/** Every member gets the step, because the roles may change while the others go down. */
function planSwitchovers({ observed, outage, turns, choice }: Sequence, index: number): readonly Step[] {
  const { state } = observed;
  const turn = turns[index] ?? [];
  const all = listMemberNames(turns.flat(), state);
  const down = outage.isTemporary ? { stayingDown: [], restarting: all } : { stayingDown: all, restarting: [] };
  const without = listMemberNames(outage.isTemporary ? turn : turns.slice(index).flat(), state);
  return (choice === 'handover' ? turn : []).flatMap((target): Step[] => {
    const member = memberOfTarget(target, state);
    const leadership = leadershipOf(observed, member?.system);
    if (member === null || leadership === undefined) return [];
    const commands =
      leadership.leader(state.report) === member.name ? listSwitchoverCommands(leadership, down, state) : [];
    return [{ kind: 'switchover', system: member.system, member: member.name, leadership, without, commands }];
  });
}

/** A system recovers after a restart, and before it loses another member, unless the user has accepted downtime. */
function planRecovery(
  { observed: { state, systems }, outage, turns, choice }: Sequence,
  index: number,
  outcome: string,
): Step {
  const turn = turns[index] as Turn;
  const later = turns.slice(index + 1).flat();
  const member = memberOfTarget(turn[0], state);
  const hasMore = later.some((other) => memberOfTarget(other, state)?.system === member?.system);
  const own = systems.find(({ system }) => system === member?.system);
  const awaitsSystem = own !== undefined && choice !== 'anyway' && (outage.isTemporary || hasMore);
  // An application that does not serve may need a later target. But a replica that may still serve is not restarted too.
  const ports =
    later[0] === undefined
      ? 'last'
      : (later[0].service ?? later[0].name) === (turn[0].service ?? turn[0].name)
        ? 'now'
        : 'later';
  const isRestart = outage.verb === 'restart';
  return {
    kind: 'await',
    goal: 'targets',
    targets: isRestart || (outage.isTemporary && member !== null) ? turn : [],
    system: awaitsSystem ? { name: own.system, isStable: own.isStable } : undefined,
    ports: isRestart ? ports : 'never',
    outcome,
  };
}

/** Returns a plan for each choice. `complete` adds the steps, and whatever else the verb has to say. */
function planChoices(
  { observed, outage, turns }: Omit<Sequence, 'choice'>,
  complete: (sequence: Sequence, plan: Plan) => Plan,
): [Plan, ...Plan[]] {
  const { state, systems, hasApplication, blockers } = observed;
  const targets = turns.flat();
  const { effects, losses, choices } = describeOutageEffects(outage, targets, state, systems);
  // A member that runs outside any container has an empty container name.
  const subject =
    targets.length > 1 ? 'each container' : `the ${targets[0]?.container === '' ? 'member' : 'container'}`;
  const port = hasApplication ? ", and then for an application's port" : '';
  const plan = createPlan({
    title: `${outage.verb} of ${formatTargetNames(targets)}`,
    steps: [],
    blockers,
    effects: [...effects, ...(outage.isTemporary ? [`Waits for ${subject} to become healthy${port}.`] : [])],
    losses,
    risks: losses,
    isDiscouraged: choices[0] === cancelChoice,
  });
  const offered = choices.filter((choice) => choice !== cancelChoice);
  return offered.map((choice) => complete({ observed, outage, turns, choice: choice.id }, { ...plan, choice })) as [
    Plan,
  ];
}

const outages: Readonly<Record<ContainersRequest['verb'], MemberOutage>> = {
  stop: { verb: 'stop', isTemporary: false, isGraceful: true },
  restart: { verb: 'restart', isTemporary: true, isGraceful: true },
  pause: { verb: 'pause', isTemporary: false, isGraceful: false },
  remove: { verb: 'remove', isTemporary: false, isGraceful: true },
};

export function planContainers(observed: ContainersObservation, saves: Saves): [Plan, ...Plan[]] {
  const { request, state, hooks, restarts, first } = observed;
  const { verb, byCommands, alwaysSwitchesOver = false } = request;
  const outage = { ...outages[verb], alwaysSwitchesOver };
  const targets = sortTargets(observed, outage, request.targets);
  const isWhole = ({ service }: Target): boolean => verb !== 'pause' && findHooks(hooks, service, targets) !== null;
  const turns = [...Map.groupBy(targets, (target) => (isWhole(target) ? target.service : target)).values()] as [
    Target,
    ...Target[],
  ][];
  const cli = state.snapshot.engine.version?.startsWith('Podman') ? 'podman' : 'docker';
  const toControlled = (target: Target): Controlled => ({
    name: target.name,
    container: target.container ?? target.name,
    service: target.service,
    isRunning: ['running', 'restarting'].includes(containerRowOfTarget(target, state)?.state ?? 'missing'),
    request: verb === 'restart' ? restarts.get(target.container) : undefined,
  });

  const act = (turn: Turn, followsSwitchover: boolean): readonly Step[] =>
    byCommands === undefined || verb === 'remove'
      ? planControl(
          { verb, cli, followsSwitchover, isAwaited: true, ...(verb === 'stop' && { isForGood: true }) },
          turn.map(toControlled),
          hooks,
        )
      : [{ kind: 'command', verb, member: storageKeyOf(turn[0]), commands: byCommands, followsSwitchover }];

  const notes = describeRemarks(observed, targets);
  const plans = planChoices({ observed, outage, turns }, (sequence, plan) => ({
    ...plan,
    steps: turns.flatMap((turn, index) => [
      ...planSwitchovers(sequence, index),
      ...act(turn, sequence.choice === 'handover'),
      planRecovery(sequence, index, participles[verb]),
    ]),
    effects: [...plan.effects, ...notes.effects, ...notes.losses],
    losses: [...notes.losses, ...plan.losses],
    table: {
      rows: targets.map(({ name }) => ({ service: name, action: verb, reason: 'as requested' })),
      sentences: [],
    },
    summary: `${formatTargetNames(targets)} ${participles[verb]}`,
  }));
  if (alwaysSwitchesOver)
    return [
      { ...plans[0], isDiscouraged: false, choice: { id: plans[0].choice?.id ?? 'go', label: 'restart one by one' } },
    ];
  if (first === null) return plans;

  // The start changes what the restart has to expect, so that is planned again.
  const start = first.kind === 'services' ? planServices(first, saves) : planResume(first, saves);
  // Its targets stay, although the start may add running dependents.
  const restart = { ...request, startsFirst: undefined, followsDependents: false };
  return plans.map(
    (plan): Plan => ({
      ...plan,
      steps: [
        { kind: 'replan', request: first.request, expected: start.steps, previous: first },
        { kind: 'replan', request: restart, expected: plan.steps },
      ],
      blockers: [...start.blockers, ...plan.blockers],
      effects: [...start.effects, ...plan.effects],
      losses: [...start.losses, ...plan.losses],
      risks: [...start.risks, ...plan.risks],
    }),
  ) as [Plan];
}

/** Says where the change differs from Compose's. */
function describeRemarks(observed: ContainersObservation, targets: readonly Target[]) {
  const { request, services, state } = observed;
  const { verb, byCommands, followsDependents } = request;
  const names = targets.map(({ service }) => service);
  const running = state.report.containers.filter((row) => row.state === 'running').map(({ service }) => service);
  const dependents = (verb === 'restart' ? services : [])
    .filter(({ dependsOn }) => dependsOn.some(({ service, restarts }) => restarts && names.includes(service)))
    .map(({ name }) => name)
    .filter((name) => running.includes(name) && names.includes(name) === (followsDependents === true));
  const remark = followsDependents
    ? `Restarts ${formatList(dependents)} too, as depends_on asks.`
    : `Does not restart ${formatList(dependents)}, although depends_on asks for that.`;
  const deleted =
    'The container and its files are deleted, but named volumes are kept. Use Start service to create it again.';
  return {
    effects: [
      ...(dependents.length > 0 ? [remark] : []),
      ...(verb === 'pause' ? [] : describeSkippedHooks(observed, targets)),
    ],
    losses: verb === 'remove' ? [deleted] : (byCommands?.warnings.map((text) => `Note: ${text}.`) ?? []),
  };
}

function findReplaceBlockers({ request, starts }: ReplaceObservation): readonly Blocker[] {
  return [...starts].flatMap(([{ name }, { change, blockers }]): readonly Blocker[] => {
    const isBuilt = change.facts.services.some(
      (own) => change.request.services?.includes(own.name) && own.image.isBuilt,
    );
    const message = `${name} has no build section; use Recreate to replace its container`;
    return blockers.length > 0 || isBuilt || !request.options.builds
      ? blockers
      : [{ code: 'precondition.action-refused', message }];
  });
}

/** All images come first. Each service then gets a plan of its own, because an earlier one may have changed it too. */
export function planReplace(observed: ReplaceObservation, saves: Saves): [Plan, ...Plan[]] {
  const { request, state } = observed;
  const outage = { verb: 'recreate', isTemporary: true, isGraceful: true } as const;
  const turns = sortTargets(observed, outage, [...observed.starts.keys()]).map((target): Turn => [target]);
  const entryOf = ([{ container, name }]: Turn) =>
    [...observed.starts].find(([other]) => other.container === container && other.name === name) as [
      ActionTarget,
      ComposeStart,
    ];
  const changes = turns.map((turn) => entryOf(turn)[1].change);
  const plans = changes.map(({ plan }) => plan);
  const participle = request.options.builds ? 'rebuilt' : 'recreated';

  function planTurn(sequence: Sequence, turn: Turn, index: number): readonly Step[] {
    const [target, { change }] = entryOf(turn);
    const expected: readonly Step[] = [
      ...planSaveData(change.facts.order, saves),
      ...planSwitchovers(sequence, index),
      { kind: 'compose', change, followsSwitchover: sequence.choice === 'handover' },
      { kind: 'await', goal: 'containers' },
      planRecovery(sequence, index, participle),
    ];
    if (turns.length === 1 && planImages(changes).length === 0) return expected;
    const options = { ...request.options, hasImages: true };
    return [{ kind: 'replan', request: { ...request, targets: [target], options }, expected, previous: observed }];
  }

  // A switchover cannot help members that all go down together.
  const countMembers = ({ changes: own }: (typeof plans)[number]): number =>
    own.filter((change) => change.kind === 'replace' && memberOfTarget(change, state) !== null).length;
  const isOutage = plans.some((plan) => countMembers(plan) > 1);
  const outages = isOutage
    ? ['These members go down at the same time: Compose recreates all replicas of a service.']
    : [];
  return planChoices({ observed, outage, turns }, (sequence, plan) => ({
    ...plan,
    steps: [...planImages(changes), ...turns.flatMap((turn, index) => planTurn(sequence, turn, index))],
    blockers: [...findReplaceBlockers(observed), ...plan.blockers],
    effects: [...new Set([...plans.flatMap(({ effects }) => effects), ...plan.effects, ...outages])],
    losses: [...plans.flatMap(({ losses }) => losses), ...plan.losses, ...outages],
    // The plan of a later turn sees the roles after a switchover, which the user has agreed to.
    risks: [
      ...changes.flatMap(({ facts }) => facts.order?.losses ?? []),
      ...(request.options.hasImages ? [] : plan.risks),
    ],
    table: { rows: plans.flatMap(({ table }) => table.rows), sentences: plans.flatMap(({ table }) => table.sentences) },
    summary: `${formatTargetNames(turns.flat())} ${participle}`,
    choice: {
      id: sequence.choice,
      label: (plan.choice?.label ?? '').replace('recreate', request.options.builds ? 'rebuild' : 'recreate'),
    },
    isDiscouraged: isOutage || plan.isDiscouraged === true,
  }));
}
