import { once } from 'node:events';
import { onTestFinished } from 'vitest';
import { startCli } from '../helpers/cli.ts';
import { eventually, projectArgs } from '../helpers/stack.ts';
import { stopProcess } from '../helpers/stop-process.ts';

/** Runs `paws-top metrics` on the stack for the duration of a test. Resolves when it has printed a verdict. */
export async function runMetrics(args: readonly string[], env: Readonly<Record<string, string>>) {
  const { child, output } = startCli(['metrics', '--listen', '0', ...projectArgs, ...args], { env });
  const exit = once(child, 'exit');
  const end = async (signal: NodeJS.Signals): Promise<number | null> => {
    child.kill(signal);
    return (await exit)[0];
  };
  onTestFinished(() => stopProcess(child));
  const url = await eventually(
    () => /metrics at (\S+).*: (ok|degraded|down|unknown)/s.exec(output.stderr)?.[1] ?? null,
    30_000,
  );
  return {
    end,
    stderr: (): string => output.stderr,
    value: async (series: string): Promise<number> =>
      Number.parseFloat((await (await fetch(url)).text()).split(`\npaws_top_${series} `)[1] ?? ''),
  };
}
