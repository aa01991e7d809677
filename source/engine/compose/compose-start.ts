import { setTimeout as sleep } from 'node:timers/promises';
import { parseComposeProgressLine, type RunCompose, requireZeroExitCode } from './compose.ts';

const maxAttempts = 5;
const retryDelayMs = 1_000;

/**
 * Starts containers with Compose. Retries on transient conflicts, such as an address still held by a container that was
 * just killed, or Compose still working for a process that was killed. @throws StackError `rejected`
 */
export async function startComposeContainers(
  compose: RunCompose,
  argv: readonly string[],
  options: {
    readonly project: string;
    /** Timeout for each attempt. */
    readonly timeoutMs?: number;
    readonly signal?: AbortSignal | undefined;
    readonly onDetail?: ((text: string) => void) | undefined;
  },
): Promise<void> {
  const { project, timeoutMs = 300_000, signal, onDetail = () => {} } = options;
  const onLine = (line: string) => onDetail(parseComposeProgressLine(line, project) ?? '');
  for (let tries = 1; ; tries++) {
    const result = await compose(argv, { signal, timeoutMs, onLine });
    if (result.exitCode === 0) return;
    if (tries === maxAttempts || !/conflict|already in use|is not running|no such container/i.test(result.stderr)) {
      requireZeroExitCode(result, 'starting the containers');
    }
    await sleep(retryDelayMs, undefined, signal === undefined ? {} : { signal });
  }
}
