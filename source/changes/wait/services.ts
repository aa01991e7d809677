import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';
import { compareByName } from '../../base/topology.ts';
import { problemsOf } from '../../model/finding.ts';
import { assertValidProjectFiles } from '../../model/snapshot.ts';
import type { Monitor } from '../../monitor/types.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import { isAwaitedJob } from '../../platform/compose/jobs.ts';
import { listServiceContainers } from '../../platform/compose/project/find.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import { orderByCause } from '../../stack/causes/groups.ts';
import { mayHaveLastingCause } from '../../stack/causes/lasting.ts';
import { extendWait, limitWait, type Patience } from '../../systems/contract/actions/patience.ts';
import { isReady, stackGoal, stackTimeoutMs } from '../../systems/contract/actions/ready.ts';
import {
  formatStepDuration,
  OutputError,
  type OutputLine,
  type ProgressReporter,
  type ProgressRow,
} from '../progress.ts';
import type { ReadinessCheck } from '../session.ts';
import { type Diagnosis, describeCause, scheduleDiagnoses } from './diagnosis.ts';
import { quoteLogLine, readLastLines } from './readiness.ts';

/** Checks whether the verdict is ok: leaders are elected, replicas stream, Sentinels agree and a test write succeeds. */
export async function checkStackReadiness(monitor: Monitor): ReturnType<ReadinessCheck> {
  monitor.start();
  const view = monitor.store.get();
  if (view === null) return { done: false, lines: [] };

  // Fail immediately on an invalid project file, because waiting will not fix it.
  assertValidProjectFiles(view.snapshot);
  // A test write confirms a verdict that is ok. Once one has been sent, the snapshot has `testWrites`, and it is
  // repeated whatever the verdict: a failed one keeps the verdict from being ok until another succeeds.
  if (isReady(stackGoal, view) || view.snapshot.testWrites !== undefined) await monitor.sendTestWrites();
  const state = monitor.store.get() ?? view;
  const { report, snapshot } = state;
  return {
    done: isReady(stackGoal, state),
    lines: orderByCause(report.verdict.reasons).map(({ text }) => text),
    isSuspect: mayHaveLastingCause(problemsOf(report.verdict), snapshot),
  };
}

export type HealthWaitOptions = {
  readonly platform: Pick<Platform, 'list' | 'logs'>;
  readonly project: Pick<ComposeProject, 'name'>;
  readonly services: readonly ComposeService[];
  readonly progress: ProgressReporter;
  readonly ready?: ReadinessCheck | undefined;
  /** Throws if waiting for these containers cannot help. */
  readonly assertMayRecover?: (containers: readonly ContainerDetails[]) => Promise<void>;
  /** Reads the stack afresh, as `status` does. */
  readonly diagnose?: (() => Promise<Diagnosis | null>) | undefined;
  readonly timeoutMs?: number | undefined;
  /** The flag, where there is no `patience`. It can only shorten the wait. */
  readonly waitTimeout?: number | undefined;
  readonly patience?: Patience;
  readonly signal?: AbortSignal | undefined;
  readonly intervalMs?: number;
};

type ServiceRow = ProgressRow & { readonly details?: ContainerDetails };

/**
 * Waits until the stack is ready, showing each service's state.
 * @throws StackError with the causes and their fixes, on timeout or as soon as waiting cannot help
 */
export async function waitForHealthyServices(options: HealthWaitOptions): Promise<void> {
  const { platform, project, services, progress, ready, signal, patience, intervalMs = 400 } = options;
  const startedAt = performance.now();
  let timeoutMs = limitWait(Math.min(options.timeoutMs ?? stackTimeoutMs, options.waitTimeout ?? Infinity), patience);
  const isOverdue = (): boolean => performance.now() - startedAt > timeoutMs;
  const assertNoLastingCause = scheduleDiagnoses(options.diagnose);
  progress.step('health');

  for (; ; await sleep(intervalMs, undefined, { signal })) {
    signal?.throwIfAborted();
    // An engine under load may time out once and then respond.
    const listing = await platform.list(project.name).catch((error: unknown) => {
      if (!(error instanceof StackError) || isOverdue()) throw error;
      progress.detail(error.message);
    });
    if (listing === undefined) continue;

    const containers = assignReplicaNames(listServiceContainers(listing, project.name));
    const rows = services.flatMap(({ name }) => listServiceRows(name, containers, isAwaitedJob({ services }, name)));
    const unhealthy = rows.filter(({ tone }) => tone !== 'good');
    const { done = unhealthy.length === 0, lines = [], isSuspect } = (await ready?.(project.name)) ?? {};
    progress.rows(rows);
    const summary = `${rows.length - unhealthy.length} of ${rows.length} healthy`;
    progress.detail([...(rows.length > 0 ? [summary] : []), ...lines.slice(0, 1)].join('; '));
    if (done) return progress.done(ready === undefined ? summary : 'the stack is ok');

    await options.assertMayRecover?.(containers);
    if (isOverdue()) {
      const moreMs = await extendWait(timeoutMs, patience);
      timeoutMs += moreMs;
      if (moreMs > 0) continue;
      const problem = `the stack is not healthy after ${formatStepDuration(timeoutMs)}`;
      throw new OutputError('timeout.condition', problem, await explainTimeout(options, lines, unhealthy));
    }
    await assertNoLastingCause(isSuspect);
  }
}

/** The reasons and the logs are shown only if there is no diagnosis. */
async function explainTimeout(
  { diagnose, platform }: HealthWaitOptions,
  reasons: readonly string[],
  unhealthy: readonly ServiceRow[],
): Promise<readonly OutputLine[]> {
  const causes = (await diagnose?.())?.causes ?? [];
  if (causes.length > 0) return causes.flatMap(describeCause);

  const lines: OutputLine[] = [...reasons];
  for (const { name, state, details } of unhealthy) {
    const log = details === undefined ? [] : await readLastLines(platform, details);
    lines.push(`${name}: ${state}`, ...log.map((line) => quoteLogLine(line, '  ')));
  }
  return lines;
}

/** Returns one row per replica of a scaled service, or one row for any other service. */
export function listServiceRows(
  service: string,
  all: readonly ContainerDetails[],
  isJob = false,
): readonly ServiceRow[] {
  const containers = all.filter(({ container }) => container.service === service);
  if (containers.length === 0) return [{ name: service, state: 'missing', tone: 'bad' }];

  const replicas = containers.filter(({ container }) => container.replica !== undefined);
  return (replicas.length > 0 ? replicas : containers.slice(0, 1))
    .map((details) => ({ name: details.container.replica ?? service, ...describeState(details, isJob), details }))
    .sort(compareByName);
}

function describeState({ container }: ContainerDetails, isJob: boolean): Omit<ProgressRow, 'name'> {
  const { state, health, exitCode } = container;
  if (state === 'exited' && exitCode === 0 && isJob) return { state: 'completed', tone: 'good' };
  if (state === 'exited' || state === 'dead') return { state: `${state} (${exitCode ?? '?'})`, tone: 'bad' };
  if (state !== 'running') return { state, tone: state === 'paused' ? 'bad' : 'busy' };
  if (health === 'none') return { state: 'running', tone: 'good' };
  if (health === 'healthy') return { state: health, tone: 'good' };
  return { state: health, tone: health === 'unhealthy' ? 'bad' : 'busy' };
}
