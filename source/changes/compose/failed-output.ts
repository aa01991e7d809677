/** What is shown of a failed Compose command, and the file that has the rest of a build's output. */
import { join } from 'node:path';
import { ignoreError } from '../../base/debug.ts';
import { projectStateDir, writePrivateFile } from '../../platform/state-dir.ts';

const shownLineCount = 20;
const lastLineCount = 6;
/** A build that prints more loses lines from its middle. */
const keptLineCount = 50_000;

/** As compilers and package managers write it: `error TS2304:`, `error[E0425]`, `SyntaxError:`, `npm error`, `E: …`. */
const errorPattern =
  /error(?::|\[| [A-Z]+\d+:)|\b(?:npm (?:error|ERR!)|ERROR|FAILED|FAILURE)\b|(?:^|\s)E: |\.go:\d+:\d+: |Error:/;

export function keepLine(lines: string[], line: string): void {
  if (lines.push(line) > keptLineCount) lines.splice(keptLineCount / 2, keptLineCount / 4, '…');
}

/** Returns the lines from the first error on, and the last ones, in which the builder names the failed step. Pure. */
export function excerptOutput(lines: readonly string[]): readonly string[] {
  // An earlier step has succeeded, whatever it printed. BuildKit numbers its lines, and the classic builder its steps.
  const failed = lines.map((line) => /^(#\d+ )ERROR\b/.exec(line)?.[1]).find(Boolean);
  const stepStart = lines.findLastIndex((line) => /^Step \d+\/\d+ : /.test(line));
  const first = lines.findIndex(
    (line, index) => index > stepStart && line.startsWith(failed ?? '') && errorPattern.test(line),
  );
  if (first === -1 || first >= lines.length - shownLineCount) return lines.slice(-shownLineCount);
  const start = Math.max(0, first - 2);
  return [...lines.slice(start, start + shownLineCount - lastLineCount - 1), '…', ...lines.slice(-lastLineCount)];
}

/** Stores the output of a failed build if only a part of it is shown, and then names that file in a last line. */
export async function describeFailedBuild(
  env: NodeJS.ProcessEnv,
  project: string,
  lines: readonly string[],
): Promise<readonly string[]> {
  if (lines.length <= shownLineCount) return lines;
  const path = join(projectStateDir(env, project), 'failed-build.log');
  const named = await writePrivateFile(path, `${lines.join('\n')}\n`).then(
    () => [`the whole output is in ${path}`],
    ignoreError("store a build's output"),
  );
  return [...excerptOutput(lines), ...(named ?? [])];
}

export const lastLinesOf = (lines: readonly string[]): readonly string[] => lines.slice(-shownLineCount);
