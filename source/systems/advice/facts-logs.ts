/** Reads the last log lines of failing containers, in which the doctor's checks look for the cause. */
import { sanitizeLine } from '../../base/format.ts';
import { toPlainPostgresLine } from '../../base/log-formats/postgres-json.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { createContainerRedactor } from '../../platform/container-secrets.ts';
import { logTimeoutMs, readLogLines } from '../../platform/log-lines.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ReadFailureCollector } from '../clients/read-failures.ts';
import type { DoctorFacts } from '../contract/diagnosis/doctor-facts.ts';

/** Log lines to read per container. A Redis replica in a resync loop logs about 30 lines per attempt. */
const tailLineCount = 120;
/** After three restarts, an uptime below this counts as a crash loop. The restart delay can reach 1 min (moby restartmanager). */
export const crashLoopWindowMs = 120_000;
/** After this uptime the engine considers a start successful and resets the restart delay (moby restartmanager). */
const stableAfterMs = 10_000;

/** Whether a container is in a crash loop: it is restarting now, or has just been restarted and not for the first time. */
export function isCrashLooping(
  { state, restarts, startedAt }: Pick<ContainerDetails['container'], 'state' | 'restarts' | 'startedAt'>,
  now: number,
): boolean {
  if (state === 'restarting') return true;
  if (state !== 'running' || startedAt === null) return false;

  const uptimeMs = now - startedAt;
  if (restarts >= 3) return uptimeMs < crashLoopWindowMs;
  // With fewer than two restarts, there is no loop.
  return uptimeMs < (restarts === 2 ? stableAfterMs : 0);
}

/** Whether a container exited with an error by itself. Codes 137 and 143 mean that it was killed or stopped. */
const hasDied = ({ state, exitCode }: Pick<ContainerDetails['container'], 'state' | 'exitCode'>): boolean =>
  state === 'dead' || (state === 'exited' && ![0, 137, 143, null].includes(exitCode));

/** Reads the last log lines of containers that crashed or are in a crash loop, with their secrets redacted. */
export async function readCrashedContainerLogs(
  platform: Platform,
  details: readonly ContainerDetails[],
  now: number,
  readFailures: ReadFailureCollector,
): Promise<DoctorFacts['lastLogLines']> {
  const failing = details.filter(({ container }) => isCrashLooping(container, now) || hasDied(container));
  return readLogTails(platform, failing, readFailures);
}

async function readLogTails(
  platform: Platform,
  containers: readonly ContainerDetails[],
  readFailures: ReadFailureCollector,
): Promise<DoctorFacts['lastLogLines']> {
  const entries = containers.map(async (details) => {
    const { name } = details.container;
    const read = () => readTail(platform, details);
    const lines = await readFailures.attempt(`The last log lines of ${name}`, read, logTimeoutMs);
    return [name, lines] as const;
  });
  return Object.fromEntries(await Promise.all(entries));
}

async function readTail(platform: Platform, details: ContainerDetails): Promise<readonly string[]> {
  const lines = await readLogLines({ platform, id: details.container.id }, { tail: tailLineCount });
  const redact = createContainerRedactor(details, []);
  return lines.map(({ text }) => redact(sanitizeLine(toPlainPostgresLine(text)))).filter((line) => line.trim() !== '');
}
