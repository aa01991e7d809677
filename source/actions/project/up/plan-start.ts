/** Builds the request of `paws-top up`, and interprets its plan. The command itself prompts and prints. */
import { formatFullList } from '../../../base/format.ts';
import { describeInterruptions } from '../members.ts';
import type { PreparedChange } from '../prepare.ts';
import type { AwaitedContainer } from '../readiness.ts';
import type { ProjectRequest } from '../types.ts';
import { checkMachineCanRun } from './check.ts';
import type { UpContext } from './context.ts';

/** Builds the request to start the named services, or the whole project if there are no names. */
export function requestServices(names: readonly string[], flags: Partial<ProjectRequest>): ProjectRequest {
  const services = names.length > 0 ? names : null;
  return { ...flags, services, starts: 'all', replaces: 'changed', repeatsJobs: services !== null };
}

/** Returns the sentences that tell the user what a start changes. */
export async function describeStart(change: PreparedChange): Promise<readonly string[]> {
  const { plan } = change;
  const removed = plan.departures.map(({ name }) => name);
  const effects = [...plan.effects, ...(await describeInterruptions(change))];
  if (removed.length > 0)
    effects.push(`Stops and removes ${formatFullList(removed)}, which the profile does not have.`);
  else if (plan.changes.length + plan.possibleChanges.length === 0) effects.unshift('Changes no container.');
  return effects;
}

/** @throws StackError `precondition` if the machine cannot run the services that get a further container */
export async function checkAddedServices(context: UpContext, change: PreparedChange): Promise<void> {
  const added = context.project.file.services.filter(({ name }) =>
    change.plan.changes.some(({ kind, service }) => kind === 'create' && service === name),
  );
  // The plan has been printed, and may have warned of something.
  if (added.length > 0) await checkMachineCanRun(context, added, { summary: 'nothing blocks the start' });
}

/** Lists the requested containers that run already and do not change. `up` checks them too before it reports success. */
export function listUnchangedTargets({ launch, plan, request }: PreparedChange): readonly AwaitedContainer[] {
  const targets = launch.services.filter(({ declared }) => request.services?.includes(declared.name) ?? true);
  const all = targets.flatMap(({ containers, isJob }) =>
    containers.map(({ container }) => ({
      ...container,
      mustComplete: isJob,
      // A failing container gets time to recover, because this plan or its own pending restart may fix it.
      mayRecover: plan.changes.length > 0 || container.state === 'restarting',
    })),
  );
  return all.filter(
    ({ name, state }) =>
      ['running', 'restarting'].includes(state) && !plan.changes.some(({ container }) => container === name),
  );
}

/** Lists the jobs whose last run failed, and that the plan does not repeat. */
export function listFailedJobs({ facts, plan }: PreparedChange): readonly string[] {
  const unchanged = facts.services.filter(({ name }) => !plan.changes.some(({ service }) => service === name));
  const failed = unchanged.filter(
    ({ isJob, containers }) => isJob && containers.some(({ exitCode }) => Boolean(exitCode)),
  );
  return failed.map(({ name }) => name);
}
