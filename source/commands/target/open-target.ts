/** Decides which stack, and which part of it, `drill` or `break` is aimed at. */

import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import type { Container } from '../../base/topology.ts';
import { quoteForMessage } from '../../config/files/document.ts';
import { faultCommandsHint } from '../../drills/plan/applicability.ts';
import type { StackScope } from '../../drills/plan/scope.ts';
import { chooseScope } from '../../drills/plan/scope.ts';
import type { Subjects } from '../../drills/plan/subjects.ts';
import { systemOfMemberName } from '../../drills/plan/targets.ts';
import { waitForFirstState } from '../../drills/plan/when-ready.ts';
import { assertValidProjectFiles, isWithoutEngine } from '../../model/snapshot.ts';
import type { StackState } from '../../model/view.ts';
import { connectPlatform } from '../../platform/connect.ts';
import { hasNameOrId, isPublishedAt, parseHostAndPort } from '../../platform/container-reference.ts';
import { isWaitingForAnswers, slowResponseMs } from '../../stack/late-members.ts';
import type { DrillMonitor } from '../../systems/contract/drills/types.ts';
import { listStacks } from '../../systems/find/stacks.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { runUntilAborted } from '../until-aborted.ts';
import { announceProject } from './announce.ts';
import { type EngineListing, listEngine, selectStackName } from './select.ts';

export type OpenTarget = StackScope & {
  readonly project: string;
  /** Watches only the scope. The caller stops it. */
  readonly monitor: DrillMonitor;
  /** Maps each target that was found outside the selected stack, such as `localhost:5432`, to `/CONTAINER`. */
  readonly aliases: ReadonlyMap<string, string>;
};

/** Where the targets were found. `project` is set only if the command must switch to that stack. */
type Location = Pick<OpenTarget, 'aliases'> & { readonly project?: string | undefined };

/** Starts monitoring the target, and prints the name of its project. @throws StackError `usage`, `no-engine` */
export async function openTarget(
  dependencies: CommandDependencies,
  subjects: Subjects,
  signal: AbortSignal,
  purpose: 'run a drill' | 'inject a fault' = 'run a drill',
): Promise<OpenTarget> {
  const { flags, stderr, openDrillMonitor } = dependencies;
  const selected = await runUntilAborted(signal, () => selectOrLocate(dependencies, subjects));
  let monitor = await openDrillMonitor(selected);
  const poll = (): Promise<void> => runUntilAborted(signal, () => monitor.refresh());

  async function switchTo(project: string, scope?: StackScope): Promise<void> {
    await monitor.stop();
    monitor = await openDrillMonitor(project, scope);
    await poll();
  }

  try {
    await poll();
    // Without an engine, a drill fails at once with the connection's own error. `break` waits for the stack.
    if (purpose === 'run a drill' && monitor.latest()?.snapshot.engine.state !== 'connected') {
      // Connect only to throw that error.
      const platform = await connectPlatform({ host: flags.host ?? null, env: dependencies.env });
      platform.close();
    }

    const location = await runUntilAborted(signal, () => locate(dependencies, subjects, monitor.latest()));
    const { aliases } = location;
    if (flags.project === undefined && location.project !== undefined) await switchTo(location.project);

    const state = await waitForFirstState(monitor, signal, purpose);
    // If there was no stack, the one that has appeared since may be another folder's.
    if (selected === undefined) await runUntilAborted(signal, () => selectOrLocate(dependencies, subjects));
    const project = flags.project ?? state.snapshot.stack;
    announceProject(stderr, project);

    const references = subjects.references.map((reference) => aliases.get(reference) ?? reference);
    // Wait for the members' answers, which show the links between them that `chooseScope` needs.
    await monitor.until(({ snapshot }) => !isWaitingForAnswers(snapshot), slowResponseMs, signal);
    const scope = chooseScope(monitor.latest() ?? state, { ...subjects, references }, flags.cluster);
    if (scope.containers !== undefined || scope.cluster !== flags.cluster) await switchTo(project, scope);
    return { ...scope, project, monitor, aliases };
  } catch (error) {
    await monitor.stop();
    throw error;
  }
}

/** A target that is given by a container's name, id or address names its stack too. @throws StackError */
async function selectOrLocate(dependencies: CommandDependencies, subjects: Subjects): Promise<string | undefined> {
  try {
    return await selectStackName(dependencies, 'change');
  } catch (error) {
    if (!(error instanceof StackError) || subjects.references.length === 0) throw error;
    const { project } = locateContainers(subjects.references, await listEngine(dependencies));
    if (project === undefined) throw error;
    return project;
  }
}

/** Looks on the whole engine for the targets that the selected stack lacks. */
async function locate(
  dependencies: CommandDependencies,
  subjects: Subjects,
  state: StackState | null,
): Promise<Location> {
  const inSelectedStack = { aliases: new Map<string, string>() };
  if (state === null || isWithoutEngine(state.snapshot)) return inSelectedStack;

  // A reference is a target that the user gave by name, id or address.
  const unknownReferences = subjects.references.filter((reference) => systemOfMemberName(reference, state) === null);
  if (unknownReferences.length === 0) return inSelectedStack;
  assertValidProjectFiles(state.snapshot);

  const listing = await listEngine(dependencies).catch(fallbackOnStackError({ all: [], engineHost: null }));
  const location = locateContainers(unknownReferences, listing);
  // If any target is in the selected stack, stay there, because its name may mean another container elsewhere.
  return unknownReferences.length < subjects.references.length ? { aliases: location.aliases } : location;
}

/** Finds containers by name, id or published address. Service names are skipped, since any project may use them. */
function locateContainers(references: readonly string[], { all, engineHost }: EngineListing): Location {
  const candidates = listStacks(all).flatMap(({ name, containers }) =>
    containers.filter(({ role }) => role !== null).map(({ details }) => ({ details, project: name })),
  );
  const aliases = new Map<string, string>();
  let project: string | undefined;
  for (const reference of references) {
    if (all.some(({ container }) => container.name === reference && isNamedAfterService(container))) continue;
    const [match, ...others] = candidates.filter(
      ({ details }) => hasNameOrId(details.container, reference) || isPublishedAt(details, reference, engineHost),
    );
    if (match !== undefined && others.length === 0) {
      aliases.set(reference, `/${match.details.container.name}`);
      project ??= match.project;
    } else if (parseHostAndPort(reference) !== null) {
      const problem = `cannot find the one container that publishes ${quoteForMessage(reference)}`;
      throw new StackError('usage.unknown-member', `${problem}; without a container, ${faultCommandsHint}`);
    }
  }
  return { aliases, project };
}

const isNamedAfterService = ({ name, project, service }: Omit<Container, 'role'>): boolean =>
  project !== null && name === service;
