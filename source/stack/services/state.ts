/**
 * Decides whether a container's service is starting, serving, finished, stopped or failing. The container's row, the
 * verdict, the doctor and every wait use this one pure function, so that they agree.
 */
import { formatDuration, formatList, plural } from '../../base/format.ts';
import { classifyService, formatJobMark, isApplication } from '../../base/topology.ts';
import { describeContainerProblem } from '../../model/presence.ts';
import type { ServiceExit, ServiceObservation, ServiceState } from '../../model/service.ts';
import { judgePorts } from './ports.ts';
import type { ServiceInput, ServiceJudgement, ServiceRemark } from './types.ts';

/** 128 plus SIGINT or SIGTERM. */
const stopExitCodes: readonly (number | null)[] = [130, 143];
/** The engine, too, takes a run of this length for a successful start (moby restartmanager). */
const stableMs = 10_000;
/** A run without a log is taken to have done some work if it has lasted this long. */
const minWorkMs = 1_000;
/** Crashes that are further apart are no loop. */
const maxLoopMs = 300_000;
/** A crash is mentioned for this long after the container has started again. */
export const recentExitMs = 600_000;
/** A service that `docker compose watch` keeps down for longer is judged like any other. */
const maxWatchWorkMs = 120_000;
/** Compose may report a start before the monitor has seen it. */
const monitorLagMs = 1_000;

const toProblem = (state: ServiceState, text: string, more: Partial<ServiceRemark> = {}): ServiceJudgement => ({
  state,
  remarks: [{ code: 'containers.not-running', level: 'degraded', text, ...more }],
});

const stoppedOnPurpose = toProblem('stopped', 'is stopped', { code: 'containers.stopped', level: 'ok' });

/** A stack in which nothing runs serves nobody, so the last service to stop counts as needed too. */
const isNeeded = ({ dependents = [], isStackIdle = false }: ServiceInput): boolean =>
  dependents.length > 0 || isStackIdle;

export function judgeService(input: ServiceInput): ServiceJudgement {
  const { container } = input;
  const { state, exitCode, isJob, role } = container;
  if (container.isNotStarted) return { state: 'stopped', remarks: [] };
  const watchWork = findWatchWork(input);
  if (watchWork !== null)
    return toProblem('starting', `is being ${watchWork} after an edit`, { code: 'containers.rebuilding', level: 'ok' });
  if (state === 'running') return judgeRunning(input);
  // A member's clients may run anywhere, so it is always needed.
  if (state === 'exited' && container.isStoppedByUser && !isJob && isApplication(container) && !isNeeded(input))
    return stoppedOnPurpose;
  if (state === 'exited' && isJob)
    return exitCode === 0
      ? { state: 'finished', remarks: [] }
      : toProblem('failing', `is a job that failed (exit ${exitCode})`);

  // A container without a `role` runs no program that paws-top recognises, so it may be meant to exit.
  const hasEndedWell = exitCode === 0 && role === null;
  if (hasEndedWell && state === 'exited') return judgeCleanExit(input);
  if (hasEndedWell && state === 'restarting' && endsByDesign(input)) return { state: 'running', remarks: [] };

  // A crash loop names no dependents, so that its text is the same as that of `describeCrash` between two crashes.
  const text = describeContainerProblem(container) + (state === 'restarting' ? '' : describeDependents(input));
  return toProblem(classifyNotRunning(input), text);
}

function describeDependents({ dependents = [] }: ServiceInput): string {
  const verb = dependents.length === 1 ? 'depends' : 'depend';
  return dependents.length === 0 ? '' : `, but ${formatList(dependents)} ${verb} on it`;
}

/** Returns what `docker compose watch` is doing to a container that is not ready; null if that does not explain it. */
function findWatchWork({ container, watch, at }: ServiceInput): 'replaced' | 'restarted' | null {
  if (watch === undefined || at === undefined || at - watch.since > maxWatchWorkMs) return null;
  const isRunning = container.state === 'running';
  if (isRunning && container.health !== 'starting') return null;
  if (watch.activity === 'replacing') return 'replaced';
  if (watch.restart === undefined) return null;

  const { endedAt } = watch.restart;
  const isRestarting = endedAt === null || at - endedAt < monitorLagMs;
  const isStartingWithoutCrash = isRunning && container.restarts === 0;
  return isRestarting || isStartingWithoutCrash ? 'restarted' : null;
}

function classifyNotRunning({ container, observed, isProjectStopped }: ServiceInput): ServiceState {
  const { state, exitCode, waitsFor } = container;
  if (state === 'created') return waitsFor === undefined ? 'stopped' : 'starting';
  const wasAsked = container.isStoppedByUser || observed?.exits.at(-1)?.wasStopped;
  const wasStopped = state === 'exited' && (wasAsked || exitCode === 0 || stopExitCodes.includes(exitCode));
  return wasStopped || isProjectStopped ? 'stopped' : 'failing';
}

/**
 * Whether a container that exits with 0 and is restarted works as intended. A worker may end after each round, and
 * leave its next start to the engine. A server that ends drops its clients.
 */
function endsByDesign({ container, observed }: ServiceInput): boolean {
  if (observed?.isPublished ?? container.ports !== undefined) return container.isJob === true;
  const ranMs = observed?.exits.at(-1)?.ranMs ?? stableMs;
  if (ranMs >= stableMs) return true;
  // `lastWords` is how the log ended before the exit.
  return observed?.lastWords == null ? ranMs >= minWorkMs : observed.lastWords.error === null;
}

/** Judges an exit with 0, which may be a job that has finished, a server that was stopped, or one that has given up. */
function judgeCleanExit(input: ServiceInput): ServiceJudgement {
  const { container, observed, dependents = [], isProjectStopped } = input;
  const isPublished = observed?.isPublished ?? container.ports !== undefined;
  // A sign is a hint at whether the container is a job or a server.
  const sign = container.sign ?? (isPublished ? 'published' : undefined);
  const exit = observed?.exits.at(-1);
  if (exit === undefined) return { state: sign === undefined ? 'finished' : 'stopped', remarks: [] };

  const ranMs = exit.ranMs ?? stableMs;
  // Without a record of the exit, a container outside any project may be a leftover that was stopped long ago.
  const isUnexplained = ranMs < stableMs || (isPublished && container.service !== null && !isProjectStopped);
  const hasEndedByItself = exit.wasRequested === null ? isUnexplained : !exit.wasRequested;
  if (isPublished && hasEndedByItself) {
    const text = `exited with 0 after ${formatDuration(ranMs)}, so nothing serves its published port`;
    return toProblem('failing', text, { loggedError: observed?.lastWords?.error, fix: adviseOnEndedServer(input) });
  }

  const run = { exitCode: 0, wasStopped: hasEndedByItself ? false : exit.wasRequested, ranMs };
  const kind = classifyService({ sign, run, hasDependents: dependents.length > 0 });
  if (kind !== 'server') return { state: kind === 'job' ? 'finished' : 'stopped', remarks: [] };
  if (!isProjectStopped && !isNeeded(input)) return stoppedOnPurpose;
  return toProblem('stopped', `is stopped (exit 0)${describeDependents(input)}`);
}

function adviseOnEndedServer({ container, observed, upCommand = 'paws-top up' }: ServiceInput): string {
  const repair = observed?.lastWords?.error
    ? 'Correct the quoted error.'
    : 'Keep the server in the foreground. If a watcher in it ends when its input closes, set `stdin_open: true` and `tty: true`.';
  const mark = formatJobMark(container.service ?? container.name);
  return `${repair} Then run: ${upCommand}\nIf it is a job, which is meant to exit, add \`${mark}\` to .paws-top.yaml instead.`;
}

function judgeRunning(input: ServiceInput): ServiceJudgement {
  const { container, observed } = input;
  const crash = observed === undefined ? null : describeCrash(input, observed);
  if (crash?.level === 'degraded') return { state: 'failing', remarks: [crash] };

  const unobserved = { state: input.isAnswering ? 'serving' : 'running', remarks: [] } as const;
  const byPorts = observed === undefined || container.isJob ? unobserved : judgePorts({ ...input, observed });
  const failures = byPorts.state === 'failing' ? byPorts.remarks : [];
  if (container.health === 'unhealthy') {
    const text = 'is running, but its health check fails';
    const remark: ServiceRemark = { code: 'containers.unhealthy', level: 'degraded', text };
    return { state: 'failing', remarks: [...failures, remark] };
  }
  if (container.health === 'starting' && failures.length === 0)
    return toProblem('starting', 'is starting', { code: 'containers.starting' });
  // `closedMs` is null unless it has stopped serving a port that it was seen to serve.
  if (crash !== null && byPorts.state === 'starting' && observed?.closedMs === null)
    return toProblem('starting', 'has crashed, and does not listen again yet', { loggedError: crash.loggedError });
  if (input.hasFailingWork) return { state: 'failing', remarks: failures };
  return crash === null ? byPorts : { ...byPorts, remarks: [...byPorts.remarks, crash] };
}

/** A container in a crash loop also runs between two crashes. It has recovered once it clearly outlasts its last run. */
const hasOutlastedLastRun = (uptimeMs: number, ranMs: number): boolean => uptimeMs >= 1.5 * ranMs + 2_000;

/** Returns a problem if a running container is in a crash loop, a note if it has crashed recently, and otherwise null. */
function describeCrash(input: ServiceInput, observed: ServiceObservation): ServiceRemark | null {
  const { restarts } = input.container;
  const { exits, lastWords, uptimeMs } = observed;
  const loggedError = lastWords?.error ?? null;
  function isCrash({ code, wasRequested }: ServiceExit): boolean {
    if (wasRequested) return false;
    if (code === null) return loggedError !== null; // the engine has forgotten the exit, so only the log can tell
    return code !== 0 || !endsByDesign(input);
  }

  const last = exits.at(-1);
  if (restarts === 0 || last === undefined || !isCrash(last) || uptimeMs > recentExitMs) return null;

  const cause = last.isOutOfMemory ? ', out of memory' : '';
  const exit = last.code === null ? '' : ` (exit ${last.code}${cause})`;
  const ranMs = last.ranMs ?? stableMs;
  const isLoop = restarts >= 2 && exits.slice(-2).every(isCrash) && ranMs < maxLoopMs;
  if (isLoop && !hasOutlastedLastRun(uptimeMs, ranMs))
    return { code: 'containers.not-running', level: 'degraded', text: `keeps restarting${exit}`, loggedError };

  const text = `crashed recently${exit}, and runs again after ${plural(restarts, 'restart')}`;
  return { code: 'containers.crashed', level: 'ok', text, loggedError };
}
