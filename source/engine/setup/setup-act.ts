import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type ProblemKind, StackError } from '../../base/errors.ts';
import { lastLines, type RunSubprocess } from '../run.ts';
import { createAptProgressParser } from './setup-packages.ts';
import type { SetupAction } from './setup-plan.ts';

export type SetupActionOptions = {
  readonly run: RunSubprocess;
  readonly log: (line: string) => void;
  readonly onDetail?: ((text: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
};

/** On failure, throws an error of this `kind` with the last output lines, unless the action is only preparatory. */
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
  const progress = createAptProgressParser();
  const onLine = (line: string) => {
    const at = progress(line);
    if (at !== null) onDetail?.(at);
  };
  const result = await run(action.run, { signal, env: { ...action.env }, onLine });
  if (result.exitCode === 0) return;
  const failed = `\`${action.run.join(' ')}\` failed`;
  if (!action.mayFail) throw new StackError(`${kind}.setup-failed`, `${failed}:\n${lastLines(result, 10)}`);
  log(`${failed} (${lastLines(result, 1)}); continuing`);
}
