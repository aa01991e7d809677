/**
 * Starts a stack in exactly one profile, and waits until it is healthy. Beyond an ordinary change, it
 * starts the members that hold the newest data, and removes the containers of other profiles.
 */

import { StackError } from '../../../base/errors.ts';
import { formatFullList, plural } from '../../../base/format.ts';
import { type ComposeService, servicesInAnyProfile } from '../../../platform/compose/compose-file.ts';
import { readServiceContainers } from '../../../platform/compose/project/find.ts';
import { listConfiguredProfiles } from '../../../platform/compose/project/profiles.ts';
import { traitsOf } from '../../../platform/compose/project/traits.ts';
import { assertUnblocked } from '../apply.ts';
import { listDepartures } from '../departures.ts';
import { type Execution, waitForChange } from '../execute.ts';
import { assertChangeIsSafe, assertRemovalIsSafe, type GuardOptions, isAllowed, toRemoval } from '../guard.ts';
import { prepareStart } from '../included/preparation.ts';
import type { LeadershipMover } from '../leadership-mover.ts';
import { describeInterruptions, switchesClusterMembers } from '../members.ts';
import { type PreparedChange, prepareChange } from '../prepare.ts';
import { executeSwitch } from '../switch.ts';
import type { PrintablePlan, ProjectRequest } from '../types.ts';
import { toProjectEngine, type UpContext } from './context.ts';
import { createExtraServiceFinder } from './extra-services.ts';
import { mayLead, removeContainersOutsideProfile } from './remove.ts';
import { waitForStack } from './stack-wait.ts';
import { type HealthWaitOptions, waitForHealthyServices } from './wait.ts';

export type BringUpContext = UpContext &
  Omit<GuardOptions, 'progress'> &
  Pick<Execution, 'lock' | 'confirmAgain'> &
  Pick<HealthWaitOptions, 'ready' | 'timeoutMs'> & {
    readonly profile: string;
    readonly mover: LeadershipMover;
    readonly request: Partial<ProjectRequest>;
    /** Asks the user to confirm a plan, and returns the confirmed one. Without this, the plan is only printed. */
    readonly review?: ((change: PreparedChange) => Promise<PreparedChange>) | undefined;
  };

type ProfileStart = Pick<BringUpContext, 'setup' | 'env' | 'project' | 'profile' | 'request'>;

/** Returns the request that starts a profile. Those that the project's `.env` enables stay on. */
function requestProfile({ project, profile, request }: ProfileStart) {
  const profiles = [...new Set([profile, ...listConfiguredProfiles(project)])];
  const services = servicesInAnyProfile(project.file, profiles).map(({ name }) => name);
  return {
    ...request,
    // The included stack keeps no variables from an earlier start: it reads them from this shell and `./.env`.
    ...(project.isShipped && { values: 'reset' }),
    services,
    profiles,
    starts: 'all',
    replaces: 'changed',
    removes: 'all',
  } as const satisfies ProjectRequest;
}

const listServices = (context: ProfileStart): readonly ComposeService[] =>
  servicesInAnyProfile(context.project.file, requestProfile(context).profiles);

/** Starts the profile. Returns the project with its final addresses. @throws StackError, also if it stays unhealthy */
export async function bringUp(given: BringUpContext): Promise<UpContext['project']> {
  const { setup, profile } = given;
  const { project, cleanUp } = await prepareStart(given, listServices(given));
  const context = { ...given, project };
  const services = listServices(context);
  const { staying, absentJobs } = await startProfile(context, services).catch((error: unknown) => {
    // An engine that has just started, or the Compose of an interrupted run, may still be starting containers.
    const isRace =
      error instanceof StackError && ['precondition.plan-changed', 'rejected.plan-deviation'].includes(error.code);
    if (!traitsOf(project).isRepeatable || !isRace) throw error;
    context.progress.note(error.message);
    return startProfile(context, services);
  });

  const awaited = services.filter(({ name }) => !absentJobs.includes(name));
  const waitOptions = { ...context, platform: setup.platform, services: awaited };
  // Containers outside the profile, including the temporary ones, are removed once the profile's own are healthy.
  const leaving = listDepartures(project, staying, await readServiceContainers(setup.platform, project.name));
  if (leaving.length > 0) {
    // Skip `ready` here. It checks all containers, so an unhealthy one outside the profile could prevent its own removal.
    await waitForHealthyServices({ ...waitOptions, ready: undefined });
    await assertRemovalIsSafe(toRemoval(setup.platform, project.name, leaving), context);
    const release = await context.lock();
    await removeContainersOutsideProfile({ ...context, leaving }).finally(release);
  }
  const unread = await waitForStack(waitOptions);

  await cleanUp?.();
  const amount = await countContainers(context, requestProfile(context).services);
  context.stderr.write(`${project.name} (${profile}) ${describeResult(amount, unread)}\n`);
  return project;
}

/**
 * The profile's members may be unable to elect a leader without members of an earlier profile, which are then started
 * temporarily. `before` and the start order find those from the data in the volumes, and `after` by asking the started
 * members.
 */
async function startProfile(context: BringUpContext, services: readonly ComposeService[]): Promise<PrintablePlan> {
  const extraServiceFinder = await createExtraServiceFinder(context, services);
  const temporaryServices = (await extraServiceFinder?.before()) ?? [];
  // A paused container outside the profile may be a leader, which must hand over before it is removed.
  const existing = await readServiceContainers(context.setup.platform, context.project.name);
  const paused = context.project.file.services.filter(({ name }) =>
    existing.some(({ container }) => container.service === name && container.state === 'paused'),
  );
  const plan = await startServices(context, [
    ...[...services, ...paused].map(({ name }) => name),
    ...temporaryServices,
  ]);

  const laterServices = (await extraServiceFinder?.after()) ?? [];
  if (laterServices.length > 0) await startServices(context, laterServices);
  return plan;
}

/** Plans the start of the profile's services, or of the given ones, and of any other member that alone has the newest data. */
export async function planProfileStart(
  context: ProfileStart,
  services: readonly string[] = requestProfile(context).services,
): Promise<PreparedChange> {
  const plan = (names: readonly string[]): Promise<PreparedChange> =>
    prepareChange(toProjectEngine(context), context.project, { ...requestProfile(context), services: names });
  const change = await plan(services);
  const lacking = context.project.file.services.filter(({ name }) => change.facts.order?.lacking.includes(name));
  return lacking.length === 0 ? change : plan([...services, ...lacking.map(({ name }) => name)]);
}

/** Plans the start of these services, has it confirmed or guarded, and runs it. Returns the plan that was confirmed. */
async function startServices(context: BringUpContext, services: readonly string[]): Promise<PrintablePlan> {
  const { project, progress, signal, review } = context;
  const planned = await planProfileStart(context, services);
  const added = (planned.request.services ?? []).filter((name) => !services.includes(name));
  if (added.length > 0) progress.note(`the newest data is on ${formatFullList(added)}, which starts temporarily`);
  const change = (await review?.(planned)) ?? planned;

  progress.step('start');
  // A plain start of the included stack prints only the sentences about data. The list of containers says the rest.
  const isPlainStart =
    traitsOf(project).hasOneProfile && change.plan.changes.every(({ kind }) => kind === 'create' || kind === 'start');
  const note = isPlainStart ? progress.detail : progress.note;
  if (review === undefined) {
    assertUnblocked(change.plan);
    await assertChangeIsSafe(change, context);
    // These sentences explain the order in which members start so that the newest data survives.
    const aboutData = change.facts.order?.effects ?? [];
    for (const sentence of [...change.plan.effects, ...(await describeInterruptions(change))]) {
      if (aboutData.includes(sentence)) progress.note(sentence);
      else note(sentence);
    }
  }

  const execution = { ...context, progress: { note, report: progress.note, detail: progress.detail, signal } };
  // A failed start is undone only if a container had to be removed first to free its port or name (`makesWay`), and
  // the change switches no members of a cluster.
  const isReversible = change.plan.departures.some(({ makesWay }) => makesWay) && !switchesClusterMembers(change);
  await executeSwitch(change, {
    ...execution,
    isUnattended: review === undefined,
    isAccepted: (danger) => isAllowed(danger, context),
    async beforeRemoval(departures) {
      await assertRemovalIsSafe(toRemoval(context.setup.platform, project.name, departures), context);
      if (departures.some(mayLead)) await context.mover.move(project.name, new Set(change.plan.staying));
    },
    onRemove: (service) => note(`removing ${service}`),
    // Members may need others that start later, so `bringUp` waits for all. Only a start that can be undone waits here.
    wait: async (applied) => (isReversible ? waitForChange(applied, execution) : undefined),
    isReversible,
    onReverted: note,
  });
  progress.done(await countContainers(context, [...services, ...added]));
  return change.plan;
}

/** Completes the closing line. A project is only "up" if no service's ports were `unread`. */
export const describeResult = (amount: string, unread: readonly string[]): string =>
  unread.length === 0
    ? `is up: ${amount}`
    : `is running: ${amount}; it is unknown whether the ports of ${formatFullList(unread)} are open`;

/** Returns text such as `4 containers`. A scaled service counts once per replica, which may be zero. */
export async function countContainers({ project, setup }: UpContext, services: readonly string[]): Promise<string> {
  const containers = await readServiceContainers(setup.platform, project.name);
  return plural(containers.filter(({ container }) => services.includes(container.service ?? '')).length, 'container');
}
