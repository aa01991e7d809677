/**
 * Reads from a server's log how its last run stored its data, such as whether Redis wrote an append-only file.
 * `ignored-data.ts` needs that to tell which stored file is current. A removal deletes the log, so it is saved then.
 */
import { fallbackOnStackError, StackError } from '../base/errors.ts';
import { objectWith, validate } from '../base/validators.ts';
import type { ContainerDetails } from '../platform/container.ts';
import { readLogLines, streamLogLines, type TimedLine } from '../platform/log-lines.ts';
import { type ContainerKey, createObservationStore } from '../platform/observations.ts';
import { type Platform, readOrAbsent } from '../platform/platform.ts';
import type { LastRun } from '../systems/contract/data-rules.ts';
import { findSystemRules } from './directories.ts';

/** The number of lines at the end of the log in which the shutdown is looked for. */
const tail = 30;
/** The time for the last lines to arrive once the container is gone. */
const drainMs = 1_000;

const lastRuns = createObservationStore<LastRun>(
  'last-runs',
  objectWith({
    startedAt: validate.number,
    endedAt: validate.number,
    wasAppendOnly: (value) => typeof value === 'boolean',
  }),
);

function toLastRun(details: ContainerDetails, lines: readonly TimedLine[]): LastRun | null {
  const startedAt = details.lastStartAt ?? Infinity;
  const ofRun = lines.filter(({ at }) => at >= startedAt);
  const shutdown = findSystemRules(details)?.readShutdown?.(ofRun);
  return shutdown ? { ...shutdown, startedAt } : null;
}

export const unreadLogCode = 'precondition.log-not-read';

/**
 * `current` is the container that has this name now. Returns null if no clean shutdown is known.
 * @throws StackError with `unreadLogCode` if the platform fails twice to send the log
 */
export async function readLastRun(
  platform: Platform,
  container: ContainerKey,
  current: ContainerDetails | undefined,
): Promise<LastRun | null> {
  if (current?.lastStartAt === undefined) return lastRuns.read(container);
  const read = () => readLogLines({ platform, id: current.container.id }, { tail });
  const lines = await readOrAbsent(read, []).catch((error: unknown) => {
    throw error instanceof StackError ? new StackError(unreadLogCode, error.message, { cause: error }) : error;
  });
  return toLastRun(current, lines);
}

/** Runs `remove`, and meanwhile follows the logs of the servers among `containers`, to save how each one shut down. */
export async function rememberLastRuns<Result>(
  platform: Platform,
  containers: readonly ContainerDetails[],
  remove: () => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const servers = containers.filter((details) => !details.origin.isShipped && findSystemRules(details)?.readShutdown);
  const saves = servers.map((details) => rememberLastRun(platform, details, controller.signal));
  try {
    return await remove();
  } catch (error) {
    controller.abort();
    throw error;
  } finally {
    const timer = setTimeout(() => controller.abort(), drainMs);
    await Promise.all(saves).finally(() => clearTimeout(timer));
  }
}

async function rememberLastRun(platform: Platform, details: ContainerDetails, signal: AbortSignal): Promise<void> {
  const lines: TimedLine[] = [];
  function onLine(line: TimedLine): void {
    lines.push(line);
    if (lines.length > tail) lines.shift();
  }

  const log = { platform, id: details.container.id };
  const consumer = { signal, onLine, mayContinue: () => true };
  await streamLogLines(log, { tail, follow: true }, consumer).catch(fallbackOnStackError(null));
  const lastRun = toLastRun(details, lines);
  if (lastRun !== null) await lastRuns.save(details.container, lastRun);
}
