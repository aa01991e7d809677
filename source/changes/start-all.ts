/** Builds the request of `start` and its key: for the user's project, the included stack, or containers without files. */
import { StackError } from '../base/errors.ts';
import { displayName } from '../base/replicas.ts';
import type { ContainerRow } from '../model/report.ts';
import type { StackState } from '../model/view.ts';
import type { ActionDependencies, ActionTarget } from '../systems/contract/actions/types.ts';
import { defaultIncludedProfile, policyOf } from './included/policy.ts';
import { listManualJobs } from './jobs/answers.ts';
import type { ProfileRequest, ResumeRequest, ServicesRequest, StartOptions } from './request.ts';

export const toTarget = (row: ContainerRow): ActionTarget => ({
  name: displayName(row),
  system: null,
  member: null,
  container: row.name,
});

function requestResume(rows: readonly ContainerRow[], skipped: readonly ContainerRow[], reason: string): ResumeRequest {
  const notes = [
    `Their dependencies are unknown, and a job among them runs again: ${reason}.`,
    ...skipped.map((row) => `Does not run the manual job ${displayName(row)}.`),
  ];
  // A manual job that has not completed would keep the verdict from becoming ok.
  return { kind: 'resume', targets: rows.map(toTarget), awaits: skipped.length === 0 ? 'stack' : 'nothing', notes };
}

/** @throws StackError */
export async function requestStartOfAll(
  dependencies: ActionDependencies,
  { report }: StackState,
  options: StartOptions = {},
): Promise<ServicesRequest | ProfileRequest | ResumeRequest> {
  const existing = report.containers.filter(({ state }) => state !== 'missing');
  const stopped = existing.filter(({ state }) => ['exited', 'created', 'dead', 'paused'].includes(state));
  const rows = stopped.filter(({ isJob, exitCode, state }) => !(isJob && exitCode === 0 && state === 'exited'));
  if (existing.length > 0 && existing.every(({ service }) => service === null))
    return requestResume(rows, [], 'they belong to no Compose project');

  try {
    const [{ project }] = await Promise.all([dependencies.compose(), dependencies.engine.compose()]);
    if (policyOf(project).isManaged && existing.length === 0)
      return { kind: 'profile', profile: defaultIncludedProfile, options, isUp: true };
    return {
      kind: 'services',
      services: null,
      options: { ...options, starts: 'all', replaces: 'none' },
      awaits: 'started',
    };
  } catch (error) {
    // The files may be on the engine's machine, or Compose absent, as with podman-compose. Containers can still start.
    if (!(error instanceof StackError) || error.kind !== 'precondition' || rows.length === 0) throw error;
    const manualJobs = await findManualJobs(dependencies);
    const skipped = rows.filter(({ service }) => manualJobs.includes(service ?? ''));
    if (skipped.length === rows.length) throw error;
    return requestResume(
      rows.filter((row) => !skipped.includes(row)),
      skipped,
      error.message,
    );
  }
}

/** Without Compose, the containers' labels tell in which folder the project file is. */
async function findManualJobs(dependencies: ActionDependencies): Promise<readonly string[]> {
  const folders = (await dependencies.containers()).map(({ origin }) => origin.folder);
  const folder = folders.find((path) => path !== undefined) ?? process.cwd();
  return listManualJobs(dependencies.env, dependencies.project, folder);
}
