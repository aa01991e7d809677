/** Plans a snapshot's save, restore or deletion, with the stop and the start that a copy needs. Pure. */
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import { describeSkippedHooks, groupByDependencies } from '../containers/hooks.ts';
import type { SnapshotObservation } from '../observe/snapshot.ts';
import type { ResumeRequest } from '../request.ts';
import type { LiveContainer } from '../snapshots/halt.ts';
import type { StopPlan } from '../snapshots/stop.ts';
import type { Controlled } from '../steps/control.ts';
import type { Step } from '../steps/kinds.ts';
import type { StopSteps } from '../steps/snapshot.ts';
import type { AwaitedContainer } from '../wait/readiness.ts';
import { planControl } from './control.ts';
import { createPlan, type Plan } from './plan.ts';

export function planSnapshot(observed: SnapshotObservation): Plan {
  const { request, work, project } = observed;
  const { effects } = work;
  // It does not wait for an interrupted restore to be undone, which may need the space.
  if (work.verb === 'delete') {
    const { snapshots, text } = work;
    const steps =
      snapshots.length === 0 ? [] : [{ kind: 'delete-snapshots', snapshots, images: project.images } as const];
    return createPlan({ title: 'deletion of a snapshot', steps, effects, summary: text });
  }

  const expected = planCopy(observed, work);
  const stopped = work.copy.stop?.stopped.map(({ details }) => details.container) ?? [];
  const healing: readonly Step[] = [
    { kind: 'heal', awaits: 'watchdog' },
    { kind: 'replan', request: { ...request, after: 'heal' }, expected, previous: observed },
  ];
  return createPlan({
    title: work.verb === 'save' ? 'snapshot' : 'restore',
    steps: request.after ? expected : healing,
    effects: [...effects, ...describeSkippedHooks(observed, stopped)],
  });
}

function planCopy(
  observed: SnapshotObservation,
  work: Exclude<SnapshotObservation['work'], { verb: 'delete' }>,
): readonly Step[] {
  const { request, isRemote } = observed;
  if (work.verb === 'save') {
    const { copy, replaced } = work;
    const naming = { kind: request.beforeImport ? 'before-import' : 'manual', name: request.name, replaced } as const;
    const parts = planStop(observed, copy.stop ?? { stopped: [], saved: [] }, observed.leaders);
    return [{ kind: 'save-snapshot', copy, naming, parts, isRemote }];
  }

  const { copy, restarts } = work;
  const parts = planStop(observed, copy.stop, copy.snapshot.leaders);
  const hasCreated = request.after === 'create';
  const restore: Step = {
    kind: 'restore-snapshot',
    copy,
    parts: restarts ? parts : { ...parts, start: [] },
    hasCreated,
  };
  if (hasCreated || copy.created.length === 0) return [restore];
  // These containers bring a place for the files.
  const creations = copy.created.flatMap(({ name, definition }): readonly Step[] =>
    definition
      ? [{ kind: 'create', service: name, input: definition.input, profiles: definition.declared.profiles }]
      : [],
  );
  return [...creations, { kind: 'replan', request: { ...request, after: 'create' }, expected: [restore] }];
}

/** A client that ignores SIGTERM would cost its whole grace period, and has no data of its own to save. */
const clientGraceS = 2;

type Stopped = Controlled & Pick<LiveContainer, 'access' | 'memory'> & { readonly awaited: AwaitedContainer };

function listDependencies(
  services: readonly ComposeService[],
  names: readonly (string | null)[],
): ReadonlySet<string | null> {
  const found = new Set<string | null>();
  const add = (name: string | null): void => {
    for (const { service } of services.find((own) => own.name === name)?.dependsOn ?? []) {
      if (found.has(service)) continue;
      found.add(service);
      add(service);
    }
  };
  for (const name of names) add(name);
  return found;
}

/** Dependents stop first and start last, as with Compose. Unlike `up`, the start runs no job, which would change the data. */
function planStop(
  { services, hooks, areServersSound }: SnapshotObservation,
  { stopped, saved }: Omit<StopPlan, 'obstacle'>,
  leaders: readonly string[],
): StopSteps {
  const isServer = ({ server, access }: LiveContainer): boolean => access !== undefined || server !== undefined;
  const needed = listDependencies(
    services,
    stopped.filter(isServer).map(({ details }) => details.container.service),
  );
  const toStopped = (own: LiveContainer): Stopped => ({
    ...own,
    container: own.details.container.name,
    service: own.details.container.service,
    isRunning: true,
    isSaved: saved.includes(own),
    graceS: isServer(own) || own.writes ? undefined : clientGraceS,
    awaited: { ...own.details.container, mustComplete: false },
  });
  // What a server depends on goes with the servers.
  const isLate = (own: LiveContainer): boolean => isServer(own) || needed.has(own.details.container.service);
  const servers = stopped.filter(isLate).map(toStopped);
  const clients = stopped.filter((own) => !isLate(own)).map(toStopped);
  const stop = (all: readonly Stopped[]): readonly Step[] =>
    groupByDependencies(services, all)
      .toReversed()
      .flatMap((group) => planControl({ verb: 'stop' }, group, hooks));
  const start = (group: readonly Stopped[]): readonly Step[] =>
    planControl({ verb: 'start', isQuiet: true }, group, hooks);
  const wait = (goal: 'sound' | 'serving', all: readonly Stopped[]): readonly Step[] =>
    all.length === 0 ? [] : [{ kind: 'await', goal, containers: all.map(({ awaited }) => awaited) }];

  const targets = servers.map(({ name, container }) => ({ name, container, system: null, member: null }));
  const resume: ResumeRequest = { kind: 'resume', targets, awaits: 'nothing', leaders, declared: { services, hooks } };
  const awaitsVerdict = areServersSound && servers.some(({ access }) => access !== undefined);
  const mustBeHealthy = ({ service }: Stopped): boolean =>
    services.some(({ dependsOn }) =>
      dependsOn.some((other) => other.service === service && other.condition === 'healthy'),
    );
  return {
    clients: stop(clients),
    servers: stop(servers.filter(({ memory }) => memory === undefined)),
    inMemory: stop(servers.filter(({ memory }) => memory !== undefined)),
    start: [
      // The order that keeps the newest data is read from the files as they are after the copy.
      ...(servers.length === 0 ? [] : [{ kind: 'replan', request: resume, expected: start(servers) } as const]),
      ...wait('sound', awaitsVerdict ? servers : []),
      ...wait(
        'serving',
        servers.filter(({ access }) => !awaitsVerdict || access === undefined),
      ),
      ...groupByDependencies(services, clients).flatMap((group) => [
        ...start(group),
        ...wait('serving', group.filter(mustBeHealthy)),
      ]),
      ...wait('serving', [...servers, ...clients]),
    ],
  };
}
