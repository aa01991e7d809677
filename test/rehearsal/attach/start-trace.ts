import { execa } from 'execa';
import { expect, onTestFinished } from 'vitest';
import type { LiveStatement } from '../../../source/rehearsal/attach/types.ts';
import { cli, plainEnvironment } from '../../helpers/pty.ts';

export const patience = { timeout: 60_000, interval: 50 };

/** Runs `paws-top trace --json` until the test ends. */
export function startTrace(args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const options = { env: plainEnvironment(env), extendEnv: false, reject: false } as const;
  const child = execa(process.execPath, [cli, 'trace', ...args, '--yes', '--json'], options);
  const output = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].on('data', (chunk) => {
      output[name] += chunk;
    });
  }
  async function stop(): Promise<number | undefined> {
    child.kill('SIGCONT');
    child.kill('SIGINT');
    return (await child).exitCode;
  }
  onTestFinished(async () => void (await stop()));

  return {
    child,
    output,
    stop,
    waitForStep: (text = 'tracing') => expect.poll(() => output.stderr, patience).toContain(text),
    statements: (): LiveStatement[] =>
      output.stdout
        .split('\n')
        .slice(0, -1)
        .map((line) => JSON.parse(line)),
    async readErrorCode(): Promise<string> {
      await child;
      return /"code":"([^"]+)"/.exec(output.stderr)?.[1] ?? output.stderr;
    },
  };
}
