import { isAwaitedJob } from '../../../platform/compose/jobs.ts';
import { readServiceContainers } from '../../../platform/compose/project/find.ts';
import { traitsOf } from '../../../platform/compose/project/traits.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import { listDeclaredJobs } from '../../jobs/answers.ts';
import { addDiagnosis, createAcceptanceCheck, diagnoseProject } from '../diagnosis.ts';
import type { ActionDependenciesOpener } from '../leadership-mover.ts';
import { assertNoneFailed, waitForContainers } from '../readiness.ts';
import type { UpContext } from './context.ts';
import { type HealthWaitOptions, waitForHealthyServices } from './wait.ts';

type Context = UpContext &
  Pick<HealthWaitOptions, 'ready' | 'timeoutMs' | 'services'> & {
    readonly openDependencies: ActionDependenciesOpener;
  };

/** Waits for the verdict, and then for the services' ports. Returns those that cannot be read. @throws StackError */
export async function waitForStack(context: Context): Promise<readonly string[]> {
  const { setup, project, services, progress, signal } = context;
  const { platform } = setup;
  // Without `ready`, the wait is for healthy containers and not for the verdict.
  const mayDiagnose = context.ready !== undefined;
  const diagnose = mayDiagnose ? () => diagnoseProject(project.name, context.openDependencies) : undefined;
  // Only the included stack `isRepeatable`. It needs no check for exits or ports: its members may exit until their
  // peers are up, and its health checks cover the ports.
  if (traitsOf(project).isRepeatable) return waitForHealthyServices({ ...context, platform, diagnose }).then(() => []);

  const isAwaited = ({ container }: ContainerDetails): boolean =>
    services.some(({ name }) => name === container.service);
  const declaredJobs = await listDeclaredJobs(context.env, project);
  const waitStartedAt = Date.now() + (await platform.skew()).ms; // by the engine's clock
  // A container has ended if it has exited, or has crashed after `restartPatienceMs`. An unhealthy one may recover.
  const hasEnded = ({ container: { state, finishedAt } }: ContainerDetails): boolean =>
    state === 'exited' || (state === 'restarting' && (finishedAt ?? 0) > waitStartedAt + restartPatienceMs);
  const assertMayRecover = (containers: readonly ContainerDetails[]): Promise<void> =>
    assertNoneFailed(platform, containers.filter(isAwaited).filter(hasEnded));
  try {
    await waitForHealthyServices({ ...context, platform, assertMayRecover, diagnose });

    const containers = (await readServiceContainers(platform, project.name)).filter(isAwaited);
    // Only healthy and completed containers are awaited. The verdict has passed the others, which the project may accept.
    const started = containers.filter(({ container: { state, health, exitCode } }) =>
      state === 'running' ? health === 'none' || health === 'healthy' : exitCode === 0,
    );
    const awaited = started.map(({ container: { id, name, service } }) => ({
      id,
      name,
      mayFinish: true,
      mustComplete: declaredJobs.includes(service ?? '') || isAwaitedJob({ services }, service ?? ''),
    }));
    const acceptance = createAcceptanceCheck(project.name, context.openDependencies);
    return await waitForContainers(
      platform,
      awaited,
      { note: progress.note, detail: progress.detail, signal },
      acceptance,
    );
  } catch (error) {
    throw await addDiagnosis(error, project.name, context.openDependencies);
  }
}

/** Crashes in this first part of the wait are tolerated, because an application may crash until there is a leader. */
const restartPatienceMs = 45_000;
