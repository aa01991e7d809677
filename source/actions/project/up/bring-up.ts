/**
 * Starts a stack in exactly one profile, and waits until it is healthy. Beyond an ordinary change, it prepares the
 * included stack, starts the members that hold the newest data, and removes the containers of other profiles.
 */
import { StackError } from '../../../base/errors.ts';
import { plural } from '../../../base/format.ts';
import { retryOnce } from '../../../base/wait.ts';
import { createComposeRunner } from '../../../platform/compose/compose.ts';
import { type ComposeService, servicesInAnyProfile } from '../../../platform/compose/compose-file.ts';
import type { ProjectEngine } from '../../../platform/compose/project/config.ts';
import { listConfiguredProfiles } from '../../../platform/compose/project/profiles.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import { assertUnblocked, changeContainers, makeImages } from '../apply.ts';
import { assertChangeIsSafe, assertRemovalIsSafe, type GuardOptions } from '../guard.ts';
import type { LeadershipMover } from '../leadership-mover.ts';
import { describeInterruptions, moveLeadersAway } from '../members.ts';
import { prepareChange } from '../prepare.ts';
import { removeServiceContainers } from '../profile/remove-services.ts';
import type { ProjectRequest } from '../types.ts';
import type { UpContext } from './context.ts';
import { createExtraServiceFinder } from './extra-services.ts';
import { assertNameIsFree } from './included.ts';
import { findContainersOutsideProfile, removeContainersOutsideProfile } from './remove.ts';
import { filterProjectContainers, type HealthWaitOptions, waitForHealthyServices } from './wait.ts';

export type BringUpContext = UpContext &
  Omit<GuardOptions, 'progress'> &
  Pick<HealthWaitOptions, 'ready' | 'timeoutMs'> & {
    readonly profile: string;
    readonly mover: LeadershipMover;
    readonly request?: Pick<ProjectRequest, 'builds' | 'values' | 'files'>;
  };

export const toProjectEngine = ({ setup, env }: Pick<UpContext, 'setup' | 'env'>): ProjectEngine => ({
  ...setup,
  env,
  mayFetch: true,
  compose: async () => setup.compose,
});

/** Returns the request that starts a profile. Those that the project's `.env` enables stay on. */
export function requestProfile({ project, profile, request }: Pick<BringUpContext, 'project' | 'profile' | 'request'>) {
  const profiles = [...new Set([profile, ...listConfiguredProfiles(project)])];
  const services = servicesInAnyProfile(project.file, profiles).map(({ name }) => name);
  return {
    services,
    profiles,
    starts: 'all',
    replaces: 'changed',
    ...request,
    // The included stack's settings are those of this shell and of `./.env`.
    values: project.isShipped ? 'reset' : (request?.values ?? 'update'),
  } as const satisfies ProjectRequest;
}

const listServices = (context: BringUpContext): readonly ComposeService[] =>
  servicesInAnyProfile(context.project.file, requestProfile(context).profiles);

/** Returns the project with its final addresses; null, after printing why, if it does not become healthy. @throws StackError */
export async function bringUp(given: BringUpContext): Promise<UpContext['project'] | null> {
  const { setup, profile, env } = given;
  const { isShipped } = given.project;
  if (isShipped) await assertNameIsFree(given.project, setup.cli, env);
  const imageBuild = isShipped ? await setup.planImageBuild(given.project, listServices(given)) : null;
  const project = await checkStart(given, listServices(given), imageBuild !== null);
  // The runner refers to the secrets file, which the check has written.
  await imageBuild?.run(
    createComposeRunner(setup.run, { command: setup.compose.command, project, env, profiles: [profile] }),
  );

  const context = { ...given, project };
  const services = listServices(context);
  if (isShipped) await removeOrphans(context);
  await startProfile(context, services).catch((error: unknown) => {
    // An engine that has just started, or the Compose of an interrupted run, may still be starting containers.
    const isRace =
      error instanceof StackError && ['precondition.plan-changed', 'rejected.plan-deviation'].includes(error.code);
    if (!isShipped || !isRace) throw error;
    context.progress.note(error.message);
    return startProfile(context, services);
  });

  const waitOptions = { ...context, platform: setup.platform, cli: setup.cli, services };
  // Containers outside the profile, including the temporary ones, are removed once the profile's own are healthy.
  const leaving = findContainersOutsideProfile(project, services, await retryOnce(setup.platform.list));
  if (leaving.length > 0) {
    // Skip `ready` here. It checks all containers, so an unhealthy one outside the profile could prevent its own removal.
    if (!(await waitForHealthyServices({ ...waitOptions, ready: undefined }))) return null;
    const select = (all: readonly ContainerDetails[]) =>
      all.filter(({ container }) => leaving.some(({ name }) => name === container.name));
    await assertRemovalIsSafe({ platform: setup.platform, project: project.name, select }, context);
    await removeContainersOutsideProfile({ ...context, leaving });
  }
  if (!(await waitForHealthyServices(waitOptions))) return null;

  if (imageBuild !== null) await setup.pruneReplacedImages();
  context.stderr.write(
    `${project.name} (${profile}) is up: ${await countContainers(
      context,
      services.map(({ name }) => name),
    )}\n`,
  );
  return project;
}

/** Returns the project with its final addresses. @throws StackError `precondition` if the machine cannot run these services */
export async function checkStart(
  { project, profile, progress, setup }: UpContext,
  services: readonly ComposeService[],
  willBuild: boolean,
): Promise<UpContext['project']> {
  progress.step('check');
  // The plan checks the ports of the user's project, because it knows the values that are kept.
  const checked = project.addresses === undefined ? services.map((service) => ({ ...service, ports: [] })) : services;
  const { project: prepared, problems } = await setup.prepareStart({ project, profile }, checked, willBuild);
  if (problems[0] !== undefined)
    throw new StackError(problems[0].code, problems.map(({ message }) => message).join('\n'));
  progress.done('no problems found');
  return prepared;
}

/** A service of an earlier release may hold an address that the file now gives to another. */
async function removeOrphans({ project, setup, progress, signal }: BringUpContext): Promise<void> {
  const all = filterProjectContainers(await retryOnce(setup.platform.list), project.name);
  const included = all
    .filter(({ origin }) => origin.isShipped)
    .map(({ container }) => ({ name: container.name, service: container.service ?? '' }));
  const containers = included.filter(({ service }) => !project.file.services.some(({ name }) => name === service));
  const onRemove = (service: string): void =>
    progress.note(`removing ${service}, which is no longer part of the stack`);
  await removeServiceContainers({ cli: setup.cli, containers, onRemove, signal });
}

/**
 * The profile's members may be unable to elect a leader without members of an earlier profile, which are then started
 * temporarily. `before` finds those from the data in the volumes, and `after` by asking the started members.
 */
async function startProfile(context: BringUpContext, services: readonly ComposeService[]): Promise<void> {
  const extraServiceFinder = await createExtraServiceFinder(context, services);
  const temporaryServices = (await extraServiceFinder?.before()) ?? [];
  // A paused container outside the profile may be a leader, which must hand over before it is removed.
  const existing = filterProjectContainers(await retryOnce(context.setup.platform.list), context.project.name);
  const paused = context.project.file.services.filter(({ name }) =>
    existing.some(({ container }) => container.service === name && container.state === 'paused'),
  );
  await startServices(context, [...[...services, ...paused].map(({ name }) => name), ...temporaryServices]);

  const laterServices = (await extraServiceFinder?.after()) ?? [];
  if (laterServices.length > 0) await startServices(context, laterServices);
}

async function startServices(context: BringUpContext, services: readonly string[]): Promise<void> {
  const { project, progress, mover, signal } = context;
  progress.step('start');
  const change = await prepareChange(toProjectEngine(context), project, { ...requestProfile(context), services });
  assertUnblocked(change.plan);
  await assertChangeIsSafe(change, context);
  // The list of containers that follows says all there is to say about a plain start of the included stack.
  const isPlainStart =
    project.isShipped && change.plan.changes.every(({ kind }) => kind === 'create' || kind === 'start');
  const note = isPlainStart ? progress.detail : progress.note;
  for (const sentence of [...change.plan.effects, ...(await describeInterruptions(change))]) note(sentence);

  const changeProgress = { note, detail: progress.detail, signal };
  await makeImages(change, changeProgress);
  await moveLeadersAway(change, mover, changeProgress);
  await changeContainers(change, changeProgress);
  progress.done(await countContainers(context, services));
}

/** Returns text such as `4 containers`. A scaled service counts once per replica, which may be zero. */
export async function countContainers({ project, setup }: UpContext, services: readonly string[]): Promise<string> {
  const containers = filterProjectContainers(await retryOnce(setup.platform.list), project.name);
  return plural(containers.filter(({ container }) => services.includes(container.service ?? '')).length, 'container');
}
