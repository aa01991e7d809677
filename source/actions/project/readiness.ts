/** Waits until containers are healthy and jobs have completed, and explains a failure with the container's log. */
import { setTimeout as sleep } from 'node:timers/promises';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatList, sanitizeLine } from '../../base/format.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { retryOnce } from '../../base/wait.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { readLogLines } from '../../platform/log-lines.ts';
import type { Platform } from '../../platform/platform.ts';
import { type ChangeProgress, OutputError } from './progress.ts';

export type AwaitedContainer = {
  readonly id: string;
  readonly name: string;
  readonly mustComplete: boolean;
  /** It was running before the change, which may be what cures it. */
  readonly mayRecover?: boolean;
};

const intervalMs = 150;
/** A job or a health check's start period may be long, and the user can cancel the wait. */
const timeoutMs = 3_600_000;
/** A program that cannot start usually exits within this time. One that has already crashed must last longer. */
const settleMs = { first: 1_000, afterCrash: 5_000 };
/** An application may crash a few times until its database is up. The engine's delays add up to 13 s by then. */
const maxRestarts = 7;
/** Twice the default interval of a health check, and the longest delay of a restart policy. */
const recoveryMs = 65_000;
const logLineCount = 8;

/** Returns why a container has failed, or null. Pure. */
function findFailure({ container }: ContainerDetails): string | null {
  const { state, exitCode, health, restarts } = container;
  if (state === 'dead' || (state === 'exited' && exitCode !== 0)) return `exited with status ${exitCode}`;
  if (state === 'restarting' && restarts >= maxRestarts) return `keeps exiting with status ${exitCode}`;
  if (state === 'paused') return 'is paused';
  return health === 'unhealthy' ? 'is unhealthy' : null;
}

function isReady({ container }: ContainerDetails, mustComplete: boolean, now: number): boolean {
  const { state, health, restarts, startedAt } = container;
  if (state === 'exited') return container.exitCode === 0;
  if (mustComplete || state !== 'running' || health === 'starting' || health === 'unhealthy') return false;
  return health === 'healthy' || now - (startedAt ?? 0) >= (restarts === 0 ? settleMs.first : settleMs.afterCrash);
}

/** @throws OutputError for the first of these containers that has failed, with the end of its log */
export async function assertNoneFailed(platform: Platform, containers: readonly ContainerDetails[]): Promise<void> {
  const failed = containers.find((details) => findFailure(details) !== null);
  if (failed === undefined) return;

  const { id, name } = failed.container;
  const range = { tail: logLineCount, since: ((failed.lastStartAt ?? 0) / 1_000 - 1).toFixed(0) };
  const lines = await readLogLines({ platform, id }, range).catch(fallbackOnStackError([]));
  const redact = createLogRedactor(failed.env);
  const output = lines.map(({ text }) => redact(sanitizeLine(text)));
  throw new OutputError(
    'rejected.service-failed',
    `${name} ${findFailure(failed)}; correct the cause, and start it again`,
    output,
  );
}

/** @throws StackError if one of the containers fails or disappears; the signal's reason when aborted */
export async function waitForContainers(
  platform: Platform,
  awaited: readonly AwaitedContainer[],
  { detail, signal }: ChangeProgress,
): Promise<void> {
  if (awaited.length === 0) return;
  const deadline = performance.now() + timeoutMs;
  const recoveryEndsAt = performance.now() + recoveryMs;
  const { ms: skewMs } = await platform.skew();

  async function findPending(containers: readonly AwaitedContainer[]): Promise<readonly AwaitedContainer[]> {
    const inspections = containers.map(async ({ id, name }) => {
      const details = await retryOnce(() => platform.inspect(id));
      if (details === null)
        throw new StackError('rejected.service-failed', `${name} was removed while it was starting`);
      return details;
    });
    const current = await Promise.all(inspections);
    const isRecoveryOver = performance.now() > recoveryEndsAt;
    const judged = current.filter(
      ({ container }, index) => isRecoveryOver || !containers[index]?.mayRecover || container.state === 'exited',
    );
    await assertNoneFailed(platform, judged);
    return containers.filter(
      ({ mustComplete }, index) => !isReady(current[index] as ContainerDetails, mustComplete, Date.now() + skewMs),
    );
  }

  let pending = await findPending(awaited);
  while (pending.length > 0) {
    const names = formatList(pending.map(({ name }) => name));
    if (performance.now() > deadline)
      throw new StackError('timeout.condition', `timed out after an hour waiting for ${names}`);
    detail(`waiting for ${names}`);
    await sleep(intervalMs);
    signal?.throwIfAborted();
    pending = await findPending(pending);
    // One that was ready may have crashed since.
    if (pending.length === 0) pending = await findPending(awaited);
  }
}
