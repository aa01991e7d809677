import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import { isAwaitedJob } from '../../platform/compose/jobs.ts';
import { readServiceContainers } from '../../platform/compose/project/find.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { publishesPort } from '../../systems/find/published-ports.ts';
import { listDeclaredJobs } from '../jobs/answers.ts';
import type { ProgressReporter } from '../progress.ts';
import type { Session } from '../session.ts';
import { diagnoseProject } from './diagnosis.ts';
import { createPatience } from './log-progress.ts';
import { type AwaitedContainer, assertNoneFailed, waitUntilServing } from './readiness.ts';
import { waitForHealthyServices } from './services.ts';

export type AwaitedStack = {
  readonly project: ComposeProject;
  readonly services: readonly ComposeService[];
  /** Its members may exit until their peers are up, and its health checks cover the ports. */
  readonly trustsHealthChecks: boolean;
};

/** Waits for the session's proof, and then for the services' ports. Returns those that cannot be read. @throws StackError */
export async function waitForStack(
  { project, services, trustsHealthChecks }: AwaitedStack,
  { session, progress, signal }: { session: Session; progress: ProgressReporter; signal: AbortSignal },
): Promise<readonly string[]> {
  const { platform, env } = session.engine;
  const context = {
    ...session.proof,
    platform,
    project,
    services,
    progress,
    signal,
    patience: createPatience(session),
  };
  // Without `ready`, the wait is for healthy containers and not for the verdict.
  const mayDiagnose = context.ready !== undefined;
  const diagnose = mayDiagnose ? () => diagnoseProject(project.name, session.openDependencies) : undefined;
  if (trustsHealthChecks) return waitForHealthyServices({ ...context, diagnose }).then(() => []);

  const isAwaited = ({ container }: ContainerDetails): boolean =>
    services.some(({ name }) => name === container.service);
  const declaredJobs = await listDeclaredJobs(env, project);
  const waitStartedAt = Date.now() + (await platform.skew()).ms; // by the engine's clock
  // A container has ended if it has exited, or has crashed after `restartPatienceMs`. An unhealthy one may recover.
  const hasEnded = ({ container: { state, finishedAt } }: ContainerDetails): boolean =>
    state === 'exited' || (state === 'restarting' && (finishedAt ?? 0) > waitStartedAt + restartPatienceMs);
  const toAwaited = ({ container: { id, name, service } }: ContainerDetails): AwaitedContainer => ({
    id,
    name,
    mustComplete: declaredJobs.includes(service ?? '') || isAwaitedJob({ services }, service ?? ''),
  });
  const waitFor = (containers: readonly ContainerDetails[]): Promise<readonly string[]> =>
    waitUntilServing(session, containers.map(toAwaited), { note: progress.note, detail: progress.detail, signal });
  async function assertMayRecover(containers: readonly ContainerDetails[]): Promise<void> {
    const ended = containers.filter(isAwaited).filter(hasEnded);
    await assertNoneFailed(platform, ended);
    // Only a closer look tells a server that has exited with 0 from a job.
    const servers = ended.filter(
      (details) => details.container.state === 'exited' && !toAwaited(details).mustComplete && publishesPort(details),
    );
    if (servers.length > 0) await waitFor(servers);
  }
  await waitForHealthyServices({ ...context, assertMayRecover, diagnose });

  const containers = (await readServiceContainers(platform, project.name)).filter(isAwaited);
  // Only healthy and completed containers are awaited. The verdict has passed the others, which the project may accept.
  const started = containers.filter(({ container: { state, health, exitCode } }) =>
    state === 'running' ? health === 'none' || health === 'healthy' : exitCode === 0,
  );
  return waitFor(started);
}

/** Crashes in this first part of the wait are tolerated, because an application may crash until there is a leader. */
const restartPatienceMs = 45_000;
