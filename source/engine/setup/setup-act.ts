import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type ProblemKind, StackError } from '../../base/errors.ts';
import { lastLines, type Run } from '../run.ts';
import { packageProgress } from './setup-packages.ts';
import type { Action } from './setup-plan.ts';

export type ActOptions = {
  readonly run: Run;
  readonly say: (line: string) => void;
  /** Receives progress updates. */
  readonly onDetail?: ((text: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
};

/** Runs one setup action. On failure, throws `kind` with the last output lines, unless the action is only preparatory. */
export async function act(
  { run, say, onDetail, signal }: ActOptions,
  action: Action,
  kind: ProblemKind,
): Promise<void> {
  if ('write' in action) {
    say(`writing ${action.write}`);
    await mkdir(dirname(action.write), { recursive: true });
    await writeFile(action.write, action.text, { mode: 0o644 });
    return;
  }
  const progress = packageProgress();
  const onLine = (line: string) => {
    const at = progress(line);
    if (at !== null) onDetail?.(at);
  };
  const result = await run(action.run, { signal, env: { ...action.env }, onLine });
  if (result.exitCode === 0) return;
  const failed = `\`${action.run.join(' ')}\` failed`;
  if (!action.preparing) throw new StackError(kind, `${failed}:\n${lastLines(result, 10)}`);
  say(`${failed} (${lastLines(result, 1)}); going on`);
}
