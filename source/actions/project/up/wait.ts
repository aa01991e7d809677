import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { lastOutputLines, type RunSubprocess } from '../../../base/process/run.ts';
import { createLogRedactor } from '../../../base/redact/log-redactor.ts';
import { compareByName } from '../../../base/topology.ts';
import { problemsOf } from '../../../model/finding.ts';
import { assertValidProjectFiles } from '../../../model/snapshot.ts';
import type { Monitor } from '../../../monitor/types.ts';
import type { ComposeProject } from '../../../platform/compose/compose.ts';
import type { ComposeService } from '../../../platform/compose/compose-file.ts';
import { isAwaitedJob } from '../../../platform/compose/jobs.ts';
import { listServiceContainers } from '../../../platform/compose/project/find.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { Platform } from '../../../platform/platform.ts';
import { assignReplicaNames } from '../../../platform/replicas.ts';
import { orderByCause } from '../../../stack/causes/groups.ts';
import { mayHaveLastingCause } from '../../../stack/causes/lasting.ts';
import { type Diagnosis, describeCause, lastingSummary, scheduleDiagnoses } from '../diagnosis.ts';
import { formatStepDuration, type ProgressOutput, type ProgressReporter, type ProgressRow } from '../progress.ts';

/** A readiness check that goes beyond container health. `lines` lists what is still missing, and `isSuspect` asks for a diagnosis. */
export type ReadinessCheck = (
  project: string,
) => Promise<{ readonly done: boolean; readonly lines: readonly string[]; readonly isSuspect?: boolean }>;

/** Checks whether the verdict is ok: leaders are elected, replicas stream, Sentinels agree and a test write succeeds. */
export async function checkStackReadiness(monitor: Monitor): ReturnType<ReadinessCheck> {
  monitor.start();
  const view = monitor.store.get();
  if (view === null) return { done: false, lines: [] };

  // Fail immediately on an invalid project file, because waiting will not fix it.
  assertValidProjectFiles(view.snapshot);
  // A test write confirms a verdict that is ok. Once one has been sent, the snapshot has `testWrites`, and it is
  // repeated whatever the verdict: a failed one keeps the verdict from being ok until another succeeds.
  if (view.report.verdict.level === 'ok' || view.snapshot.testWrites !== undefined) await monitor.sendTestWrites();
  const { report, snapshot } = monitor.store.get() ?? view;
  return {
    done: report.verdict.level === 'ok',
    lines: orderByCause(report.verdict.reasons).map(({ text }) => text),
    isSuspect: mayHaveLastingCause(problemsOf(report.verdict), snapshot),
  };
}

export type HealthWaitOptions = {
  readonly platform: Pick<Platform, 'list'>;
  readonly cli: RunSubprocess;
  readonly project: Pick<ComposeProject, 'name'>;
  readonly services: readonly ComposeService[];
  readonly progress: ProgressReporter;
  readonly stderr: ProgressOutput;
  readonly ready?: ReadinessCheck | undefined;
  /** Throws if waiting for these containers cannot help. */
  readonly assertMayRecover?: (containers: readonly ContainerDetails[]) => Promise<void>;
  /** Reads the stack afresh, as `status` does. */
  readonly diagnose?: (() => Promise<Diagnosis | null>) | undefined;
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly intervalMs?: number;
};

/**
 * Waits until the stack is ready, showing each service's state. On timeout, or once waiting cannot help, prints the
 * causes and returns false.
 */
export async function waitForHealthyServices(options: HealthWaitOptions): Promise<boolean> {
  const { platform, project, services, progress, ready, signal, timeoutMs = 180_000, intervalMs = 400 } = options;
  const startedAt = performance.now();
  const hasTimedOut = () => performance.now() - startedAt > timeoutMs;
  const findLastingCauses = scheduleDiagnoses(options.diagnose);
  progress.step('health');

  for (;;) {
    signal?.throwIfAborted();
    // An engine under load may time out once and then respond.
    const listing = await platform
      .list(project.name)
      .catch((error) => (error instanceof StackError ? error : Promise.reject(error)));
    if (listing instanceof StackError) {
      if (hasTimedOut()) throw listing;
      progress.detail(listing.message);
      await sleep(intervalMs, undefined, { signal });
      continue;
    }

    const containers = assignReplicaNames(listServiceContainers(listing, project.name));
    const rows = services.flatMap((service) =>
      buildServiceRows(service, containers, isAwaitedJob({ services }, service.name)),
    );
    const healthyCount = rows.filter(({ tone }) => tone === 'good').length;
    const {
      done,
      lines,
      isSuspect = false,
    } = ready === undefined ? { done: healthyCount === rows.length, lines: [] } : await ready(project.name);
    progress.rows(rows);
    const summary = `${healthyCount} of ${rows.length} healthy`;
    progress.detail(lines[0] === undefined ? summary : `${summary}; ${lines[0]}`);
    if (done) {
      progress.done(ready === undefined ? summary : 'the stack is ok');
      return true;
    }
    await options.assertMayRecover?.(containers);
    if (hasTimedOut()) {
      await printTimeout({ ...options, timeoutMs }, lines, rows, containers);
      return false;
    }
    const lastingCauses = await findLastingCauses(isSuspect);
    if (lastingCauses.length > 0) {
      printFailure(options, lastingSummary, lastingCauses.flatMap(describeCause));
      return false;
    }
    await sleep(intervalMs, undefined, { signal });
  }
}

/** The reasons and the logs are printed only if there is no diagnosis. */
async function printTimeout(
  options: HealthWaitOptions & { readonly timeoutMs: number },
  reasons: readonly string[],
  rows: readonly ProgressRow[],
  containers: readonly ContainerDetails[],
): Promise<void> {
  const summary = `the stack is not healthy after ${formatStepDuration(options.timeoutMs)}`;
  const causes = (await options.diagnose?.())?.causes ?? [];
  if (causes.length > 0) return printFailure(options, summary, causes.flatMap(describeCause));

  printFailure(options, summary, reasons);
  await printUnhealthyLogs(options, rows, containers);
}

function printFailure({ progress, stderr }: HealthWaitOptions, summary: string, lines: readonly string[]): void {
  progress.close('failed');
  stderr.write(`${[summary, ...lines].join('\n  ')}\n`);
}

/** Returns one row per replica of a scaled service, or one row for any other service. */
function buildServiceRows(
  service: ComposeService,
  containers: readonly ContainerDetails[],
  isJob: boolean,
): readonly ProgressRow[] {
  const serviceContainers = containers.filter(({ container }) => container.service === service.name);
  const replicas = serviceContainers.filter(({ container }) => container.replica !== undefined);
  if (replicas.length === 0) return [serviceProgressRow(service, containers, isJob)];
  return replicas.map((replica) => serviceProgressRow(service, [replica], isJob)).sort(compareByName);
}

/** Returns a service's progress row, with a state such as `healthy`, `starting`, `exited (1)` or `missing`. */
export function serviceProgressRow(
  service: ComposeService,
  containers: readonly ContainerDetails[],
  isJob = false,
): ProgressRow {
  const container = containers.find((details) => details.container.service === service.name)?.container;
  const name = container?.replica ?? service.name;
  if (container === undefined) return { name, state: 'missing', tone: 'bad' };

  const { state, health, exitCode } = container;
  if (state === 'exited' && exitCode === 0 && isJob) return { name, state: 'completed', tone: 'good' };
  if (state === 'exited' || state === 'dead') return { name, state: `${state} (${exitCode ?? '?'})`, tone: 'bad' };
  if (state !== 'running') return { name, state, tone: state === 'paused' ? 'bad' : 'busy' };
  if (health === 'none') return { name, state: 'running', tone: 'good' };
  if (health === 'healthy') return { name, state: health, tone: 'good' };
  return { name, state: health, tone: health === 'unhealthy' ? 'bad' : 'busy' };
}

/** Prints the last log lines of each unhealthy container, with its secrets redacted. */
async function printUnhealthyLogs(
  { cli, stderr }: HealthWaitOptions,
  rows: readonly ProgressRow[],
  containers: readonly ContainerDetails[],
): Promise<void> {
  for (const { name, state } of rows.filter(({ tone }) => tone !== 'good')) {
    stderr.write(`${name}: ${state}\n`);
    const details = containers.find(({ container }) => (container.replica ?? container.service) === name);
    if (details === undefined) continue;

    const log = await cli(['logs', '--tail', '5', details.container.id], { timeoutMs: 5_000 });
    const text = lastOutputLines({ stdout: `${log.stdout}\n${log.stderr}`.trim(), stderr: '' }, 5);
    const mask = createLogRedactor(details.env);
    for (const line of text.split('\n').filter(Boolean)) stderr.write(`  ${mask(sanitizeLine(line))}\n`);
  }
}
