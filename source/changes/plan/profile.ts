/**
 * Plans `profile NAME`, `up PROFILE` and the key `P`. Pure. In this order, a change of profiles
 *
 * 1. pulls and builds the missing images,
 * 2. removes the services that hold a port or a name which a new one needs, after moving the leaders if one is a member,
 * 3. starts the new services, with any member outside the profiles that has the newest data, and waits for them,
 * 4. moves the leaders to the members that stay,
 * 5. removes the other services, clients first and etcd last, and makes the Sentinels forget them,
 * 6. waits for an ok verdict, if a cluster has changed.
 *
 * A step that has nothing to do is left out, so from `full` to `minimal` there are only 4 to 6. If 2 or 3 fails, and no
 * cluster has changed, the previous profiles come back. After any other failure, the same request plans what remains.
 */
import { formatFullList, plural } from '../../base/format.ts';
import { servicesInAnyProfile } from '../../platform/compose/compose-file.ts';
import { isAlive } from '../compose/select.ts';
import type { ProfileObservation, SequelObservation, UnpreparedObservation } from '../observe/profile.ts';
import { isMember, type RemovalInput } from '../profile/input.ts';
import { type Handover, planForgetting, planHandover } from '../profile/members.ts';
import type { ProfileSequel, ProfileSequelRequest } from '../request.ts';
import { listLines, type Step } from '../steps/kinds.ts';
import type { AwaitedStack } from '../wait/stack.ts';
import { createPlan, type Plan, type Saves } from './plan.ts';
import { createDraft, type Draft, describeProfile } from './profile-draft.ts';
import { afterImages, describeStart, planBeforeStart, toAwaitedStack } from './services.ts';

export function planProfile(observed: ProfileObservation, saves: Saves): Plan {
  const draft = createDraft(observed);
  const { request, project, start, portChoices, profiles } = draft;
  const changes = [...planStart(draft, saves), ...planWaitForRunning(draft), ...planAfterStart(draft)];
  const expected: readonly Step[] = [
    ...changes,
    { kind: 'remember', project, profiles: profiles.after },
    ...planLastWait(draft, listLines(changes).length > 0),
    ...(request.isPrepared ? [{ kind: 'prune-images', project } as const] : []),
  ];

  const withImages = { ...request, options: { ...request.options, hasImages: true } };
  const steps = afterImages(start ? [start.change] : [], { request: withImages, expected, previous: observed });
  const withPorts: readonly Step[] = [
    { kind: 'choose-ports', project, choices: portChoices },
    { kind: 'replan', request, expected: steps, isOpen: true },
  ];
  return { ...describeProfile(draft), steps: portChoices.length > 0 ? withPorts : steps };
}

/** Steps 2 and 3. */
function planStart(draft: Draft, saves: Saves): readonly Step[] {
  const { request, start, starting, handover, profiles, containers, changesCluster } = draft;
  if (start === null) return [];
  const { change } = start;
  const early = handover.departures.filter(({ makesWay }) => makesWay);
  const isSwitch = profiles.before.toSorted().join() !== profiles.after.toSorted().join();
  const isReversible = isSwitch && !changesCluster && starting.length > 0 && containers.some(isAlive);
  // The old services stay until the new ones work. A cluster's members may need others, so they are awaited later.
  const waitsNow = !changesCluster && (isReversible || !request.isUp || handover.departures.length > 0);
  const steps: readonly Step[] = [
    ...planRemoval(
      draft,
      { ...handover, departures: early, isNeeded: handover.isNeeded && early.some(isMember) },
      profiles,
    ),
    { kind: 'compose', change },
    ...(waitsNow
      ? [{ kind: 'await', goal: 'started', ...(!request.isUp && { text: describeWait(draft) }) } as const]
      : []),
  ];
  const wayBack = {
    request: { kind: 'revert', failed: change, early },
    goal: 'bring back the previous profiles',
    outcome: 'the profiles are as before',
  } as const;
  return [
    ...planBeforeStart(start, request.options, saves),
    ...(isReversible ? [{ kind: 'attempt', steps, wayBack } as const] : steps),
    ...(starting.length > 0 ? [{ kind: 'heal', awaits: 'members' } as const] : []),
  ];
}

const describeWait = ({ wanted }: Draft): string =>
  wanted === '' ? 'wait until the change is complete' : `wait until all services of profile "${wanted}" are healthy`;

/** The rest of step 3. Without it, repeating an interrupted change would remove the old services before the new ones work. */
function planWaitForRunning(draft: Draft): readonly Step[] {
  const { running: containers, changesCluster, start, request, handover } = draft;
  if (changesCluster || containers.length === 0 || (request.isUp && handover.departures.length === 0)) return [];
  return [
    {
      kind: 'await',
      goal: 'serving',
      containers,
      ...(start === null && handover.departures.length > 0 && { text: describeWait(draft) }),
    },
  ];
}

/** Steps 4 and 5. If something has started, they are planned again, because it may have changed who leads. */
function planAfterStart(draft: Draft): readonly Step[] {
  const { request, starting, handover, profiles, undecided, temporary, changesCluster } = draft;
  const late = handover.departures.filter(({ makesWay }) => !makesWay);
  const hasMoved = handover.departures.some((departure) => departure.makesWay && isMember(departure));
  const removal = planDeparture(
    draft,
    { ...handover, departures: late, lines: hasMoved ? [] : handover.lines },
    profiles,
  );
  if (starting.length === 0) return removal;

  const sequel: ProfileSequelRequest = { kind: 'profile-sequel', first: request, profiles, undecided: [], temporary };
  const asking: readonly Step[] =
    undecided.length === 0 ? [] : [{ kind: 'replan', request: { ...sequel, undecided }, expected: [], isOpen: true }];
  if (late.length === 0) return [...asking, ...removal];
  const wait: readonly Step[] = changesCluster ? [{ kind: 'await', goal: 'healthy', ...findAwaited(draft) }] : [];
  return [...asking, ...wait, { kind: 'replan', request: sequel, expected: removal }];
}

/** What follows the start, in the first plan and in the one that replaces it. */
const planDeparture = (input: RemovalInput, handover: Handover, profiles: ProfileSequel): readonly Step[] => [
  ...planRemoval(input, handover, profiles),
  ...planForgetting(input),
];

/** Moves the leaders, and removes these containers. A screen must know that a profile is off before they disappear. */
function planRemoval(
  { project, policy, temporary }: RemovalInput,
  { isNeeded, lines, departures }: Handover,
  { before, after, staying }: ProfileSequel,
): readonly Step[] {
  if (departures.length === 0) return [];
  const profilesIfFailed = [...new Set([...before, ...after])];
  return [
    ...(isNeeded ? [{ kind: 'move-leaders', staying, lines } as const] : []),
    { kind: 'remember', project, profiles: after },
    { kind: 'remove', project, departures, usesCompose: policy.hasUserFiles, temporary, profilesIfFailed },
  ];
}

/** Step 6. `up` also proves the verdict with a test write. */
function planLastWait(draft: Draft, hasChanges: boolean): readonly Step[] {
  const { request, systems, stackState, changesCluster, starting, undecided, handover, project, profiles } = draft;
  const text = describeWait(draft);
  if (request.isUp) return [{ kind: 'await', goal: 'proof', text, ...findAwaited(draft) }];
  if (!changesCluster || (!hasChanges && stackState?.report.verdict.level === 'ok')) return [];

  const rules = systems.flatMap(({ scaleDown }) => scaleDown?.forget ?? []);
  // The last start may be that of temporary members, which are gone by now.
  const isLastStart = undecided.length + handover.departures.length === 0;
  const services: Step = isLastStart
    ? { kind: 'await', goal: 'started' }
    : { kind: 'await', goal: 'healthy', ...findAwaited(draft) };
  return [
    { kind: 'await', goal: 'verdict', rules, text },
    ...(starting.length > 0 ? [services] : []),
    { kind: 'remember', project, profiles: profiles.after },
  ];
}

const findAwaited = ({
  start,
  project,
  profiles,
  policy,
}: Pick<Draft, 'start' | 'project' | 'profiles' | 'policy'>): AwaitedStack =>
  start === null
    ? { project, services: servicesInAnyProfile(project.file, profiles.after), trustsHealthChecks: policy.isRepeatable }
    : toAwaitedStack(start.change);

/** Starts the further members that the running ones need, or else plans steps 4 and 5 from the roles as they are now. */
export function planSequel(observed: SequelObservation, saves: Saves): Plan {
  const { request, start, notes, temporary, staying } = observed;
  const { profiles, first } = request;
  const title = 'change of profiles';
  const handover = planHandover(observed, temporary);
  const removal = planDeparture(observed, handover, profiles);
  if (request.undecided.length === 0)
    return createPlan({ title, steps: removal, blockers: handover.blockers, isSettled: handover.isSettled });
  if (start === null) return createPlan({ title, steps: [], warnings: notes });

  const expected: readonly Step[] = [
    ...planBeforeStart(start, first.options, saves),
    { kind: 'compose', change: start.change },
    { kind: 'await', goal: 'healthy', ...findAwaited({ ...observed, profiles }), services: staying },
    { kind: 'replan', request: { ...request, undecided: [], temporary }, expected: removal },
  ];
  const described = describeStart(start, first.options);
  const steps = afterImages([start.change], { request: { ...request, hasImages: true }, expected });
  return createPlan({ title, steps, ...described, effects: [...notes, ...described.effects] });
}

/** The included stack's `up` first prepares the machine, and only then can Compose say what it would do. */
export function planPreparation({ request, project, profile, services }: UnpreparedObservation): Plan {
  const names = formatFullList(services.map(({ name }) => name));
  return createPlan({
    title: `start of ${project.name}`,
    steps: [
      { kind: 'prepare', project, profile, services },
      { kind: 'replan', request: { ...request, isPrepared: true }, expected: [], isOpen: true },
    ],
    effects: [
      `Starts the included stack as the project "${project.name}": ${names}.`,
      'The first start builds its images, which takes a few minutes.',
    ],
    isPreliminary: true,
    summary: `${plural(services.length, 'container')} started; the stack is healthy`,
  });
}
