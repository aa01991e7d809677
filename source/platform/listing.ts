/** Lists containers with their details. Inspecting one can fail, so it is retried, and then omitted or reported as an error. */

import { setTimeout as sleep } from 'node:timers/promises';
import { StackError, toProblem } from '../base/errors.ts';
import { plainStackName } from '../base/topology.ts';
import { retryOnce } from '../base/wait.ts';
import type { ContainerDetails, ListedContainer, UninspectedContainer } from './container.ts';
import { describeFailedInspection, isInspected, isUninspected, type ListScope, type Platform } from './platform.ts';

const retryDelayMs = 200;
/** A retry has a longer timeout than the first inspection, because the caller cannot continue without the answer. */
const retryTimeoutMs = 8_000;

/** Lists every container, also those that could not be inspected. Those in `scope` get a second attempt. */
export async function listAllContainersOn(platform: Platform, scope?: ListScope): Promise<readonly ListedContainer[]> {
  const all = await (platform.listAll?.() ?? platform.list());
  return scope === undefined ? all : retryInspections(platform, all, selectUninspected(all, scope));
}

/** Implements `Platform.list` for a platform that has `listAll`. */
export async function listInspected(platform: Platform, scope?: ListScope): Promise<readonly ContainerDetails[]> {
  return requireInspected(platform, await listAllContainersOn(platform), scope);
}

/** Inspects the failed containers in `scope` again, and leaves out the others. @throws StackError if one fails again */
async function requireInspected(
  platform: Platform,
  listed: readonly ListedContainer[],
  scope: ListScope | undefined,
): Promise<readonly ContainerDetails[]> {
  const all = await retryInspections(platform, listed, selectUninspected(listed, scope));
  const failed = selectUninspected(all, scope);
  if (failed.length > 0) throw createDetailsNeededError(failed);
  return all.filter(isInspected);
}

/** Returns the containers in `scope` that could not be inspected; without a scope, all of them. */
export function selectUninspected(
  all: readonly ListedContainer[],
  scope: ListScope | undefined,
): readonly UninspectedContainer[] {
  const failed = all.filter(isUninspected);
  if (scope === undefined || failed.length === 0) return failed;
  if (typeof scope !== 'string') return failed.filter(({ container }) => scope.includes(container.name));

  const project = namesPlainStack(all, scope) ? null : scope;
  return failed.filter(({ container }) => container.project === project);
}

/** Whether `stack` means the "plain" stack: the containers without a project, named after one of their networks. */
function namesPlainStack(all: readonly ListedContainer[], stack: string): boolean {
  if (all.some(({ container }) => container.project === stack)) return false;
  const plain = all.filter(({ container }) => container.project === null);
  return stack === plainStackName || plain.some(({ networks }) => networks.some(({ name }) => name === stack));
}

/**
 * For `--allow-data-loss`: returns a platform whose `list` leaves out those of the project's containers that fail two
 * inspections now. A change may then go on if it does not concern them.
 */
export async function omitUninspected<P extends Platform>(platform: P, project: string): Promise<P> {
  const omitted = selectUninspected(await retryOnce(() => listAllContainersOn(platform, project)), project);
  if (omitted.length === 0) return platform;

  const isKept = (listed: ListedContainer): boolean =>
    !omitted.some(({ container }) => container.id === listed.container.id);
  const list: Platform['list'] = async (scope) =>
    requireInspected(platform, (await listAllContainersOn(platform)).filter(isKept), scope);
  return { ...platform, omitted, list };
}

/**
 * For a command that reads a stack once: lends its connection to a reader, which then gets the containers that the
 * command has just listed instead of inspecting each again. The command still closes the connection.
 */
export const lendWithListing = (platform: Platform, listed: readonly ListedContainer[]): Platform => ({
  ...platform,
  listAll: async () => listed,
  close() {},
});

/** Returns the containers of a Compose service that `list` leaves out. */
export const listOmitted = ({ omitted = [] }: Platform, service: string): readonly UninspectedContainer[] =>
  omitted.filter(({ container, origin }) => container.service === service && !origin.isOneOff);

/** The error for a change that cannot do without these containers' details, whatever the user allows. */
export const createDetailsNeededError = (failed: readonly UninspectedContainer[]): StackError =>
  createInspectionError(failed, 'try again when docker inspect can read it');

async function retryInspections(
  platform: Platform,
  all: readonly ListedContainer[],
  failed: readonly ListedContainer[],
): Promise<readonly ListedContainer[]> {
  if (failed.length === 0) return all;
  await sleep(retryDelayMs);

  const retry = (listed: ListedContainer): Promise<ListedContainer | null> =>
    platform.inspect(listed.container.id, retryTimeoutMs).catch((error: unknown) => {
      if (!(error instanceof StackError)) throw error;
      return { ...listed, failure: toProblem(error) };
    });
  const retried = await Promise.all(all.map((listed) => (failed.includes(listed) ? retry(listed) : listed)));
  return retried.filter((listed) => listed !== null);
}

export function createInspectionError(failed: readonly UninspectedContainer[], hint: string): StackError {
  const lines = failed.map(({ container, failure }) => describeFailedInspection(container.name, failure)).sort();
  return new StackError('precondition.container-not-inspected', `${lines.join('\n')}; ${hint}`);
}
