import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type ProblemKind, StackError } from '../../../base/errors.ts';
import { plural } from '../../../base/format.ts';
import { lastOutputLines, type RunSubprocess } from '../../../base/process/run.ts';
import type { SetupAction } from './setup-plan.ts';

export type SetupActionOptions = {
  readonly run: RunSubprocess;
  readonly log: (line: string) => void;
  readonly onDetail?: ((text: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
};

/** On failure, throws an error of this `kind` with the last output lines, unless the action has `mayFail`. */
export async function runSetupAction(
  { run, log, onDetail, signal }: SetupActionOptions,
  action: SetupAction,
  kind: ProblemKind,
): Promise<void> {
  if ('write' in action) {
    log(`writing ${action.write}`);
    await mkdir(dirname(action.write), { recursive: true });
    await writeFile(action.write, action.text, { mode: 0o644 });
    return;
  }

  const parseProgress = createAptProgressParser();

  const onLine = (line: string) => {
    const step = parseProgress(line);
    if (step !== null) onDetail?.(step);
  };

  const result = await run(action.run, { signal, env: { ...action.env }, onLine });
  if (result.exitCode === 0) return;

  const failed = `\`${action.run.join(' ')}\` failed`;
  if (!action.mayFail) throw new StackError(`${kind}.setup-failed`, `${failed}:\n${lastOutputLines(result, 10)}`);
  log(`${failed} (${lastOutputLines(result, 1)}); continuing`);
}

/** Returns a parser that turns a line of apt-get output into progress text; it returns null for irrelevant lines. */
function createAptProgressParser(): (line: string) => string | null {
  let packageCount = 0;
  let finishedSteps = 0;

  function withPercent(text: string): string {
    if (packageCount === 0) return text;
    const totalSteps = 2 * packageCount; // each package is unpacked, then set up
    const percent = Math.min(99, Math.floor((100 * finishedSteps) / totalSteps));
    return `${text} (${percent} %)`;
  }

  return (line) => {
    const summary = /^(\d+) upgraded, (\d+) newly installed/.exec(line);
    if (summary !== null) {
      packageCount = Number(summary[1]) + Number(summary[2]);
      finishedSteps = 0;
      return packageCount === 0 ? null : withPercent(`fetching ${plural(packageCount, 'package')}`);
    }

    const packageStep = /^(Unpacking|Setting up) (\S+)/.exec(line);
    if (packageStep === null) return null;

    const [, verb = '', name = ''] = packageStep;
    finishedSteps += 1;
    const nameWithoutArchitecture = name.replace(/(:\w+)?\.*$/, '');
    return withPercent(`${verb.toLowerCase()} ${nameWithoutArchitecture}`);
  };
}
