/** Plans to start or unpause containers that exist, in the order that their data calls for. Pure. */
import { formatFullList, plural } from '../../base/format.ts';
import { containerRowOfTarget, formatTargetNames } from '../../systems/contract/actions/targets.ts';
import { describeSkippedHooks, groupByDependencies } from '../containers/hooks.ts';
import type { ResumeObservation } from '../observe/containers.ts';
import type { Controlled } from '../steps/control.ts';
import type { Step } from '../steps/kinds.ts';
import { planControl } from './control.ts';
import { createPlan, type Plan, type Saves } from './plan.ts';
import { planSaveData } from './services.ts';

export function planResume(observed: ResumeObservation, saves: Saves): Plan {
  const { request, state, order, risks, services, hooks, blockers } = observed;
  const { targets, awaits, leaders, notes } = request;
  const all = targets.map((target) => {
    const { container: details } =
      observed.containers.find(({ container }) => container.name === target.container) ?? {};
    const { service = null, state: now } = details ?? containerRowOfTarget(target, state) ?? {};
    const controlled: Controlled = {
      name: target.name,
      container: target.container ?? target.name,
      service,
      isRunning: false,
    };
    return { ...controlled, verb: now === 'paused' ? ('unpause' as const) : ('start' as const) };
  });
  const planStage = (containers: typeof all): readonly Step[] =>
    groupByDependencies(services, containers)
      .flatMap((group) => [...Map.groupBy(group, ({ verb }) => verb)])
      .flatMap(([verb, group]) => planControl({ verb, isQuiet: leaders !== undefined }, group, hooks));

  const unordered = all.filter(
    ({ container }) => !order.stages.some(({ containers }) => containers.includes(container)),
  );
  const stages = order.stages.map(({ containers, task }) => ({
    steps: planStage(all.filter(({ container }) => containers.includes(container))),
    task,
  }));
  const isUnpause = all.every(({ verb }) => verb === 'unpause');
  const outcome = isUnpause ? 'unpaused' : 'started';
  const names = formatTargetNames(targets);
  const waits = {
    nothing: { steps: [], effect: '.', summary: `${plural(all.length, 'container')} ${outcome}` },
    stack: {
      steps: [{ kind: 'await', goal: 'verdict' }],
      effect: ' and waits until the stack is healthy.',
      summary: `${plural(all.length, 'container')} ${outcome}; the stack is healthy`,
    },
    targets: {
      steps: [{ kind: 'await', goal: 'targets', targets, ports: 'now', outcome: 'is healthy' }],
      effect: `Waits for ${names} to become healthy.`,
      summary: `${names} ${outcome} and healthy`,
    },
  } as const;
  const { steps, effect, summary } = waits[awaits];
  return createPlan({
    title: `start of ${names}`,
    steps: [
      // A snapshot with leaders has the data of the others already.
      ...(leaders?.length ? [] : planSaveData(order, saves)),
      { kind: 'start', order, risks, stages: [{ steps: planStage(unordered) }, ...stages] },
      ...steps,
    ],
    blockers,
    effects: [
      ...order.losses,
      ...order.effects,
      awaits === 'targets' ? effect : `Starts ${formatFullList(all.map(({ name }) => name))}${effect}`,
      ...describeSkippedHooks(
        observed,
        all.filter(({ verb }) => verb === 'start'),
      ),
      ...(notes ?? []),
    ],
    losses: order.losses,
    risks: leaders === undefined ? order.losses : [],
    summary,
    choice: { id: 'go', label: isUnpause ? 'unpause' : 'start' },
  });
}
