/** What is shown of a failed Compose command, and the file that has the rest of a build's output. */
import { join } from 'node:path';
import { ignoreError } from '../../base/debug.ts';
import { projectStateDir, writePrivateFile } from '../../platform/state-dir.ts';
import { OutputError } from '../progress.ts';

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

/** Returns the index of the failed step's first error, or -1. */
function findFirstError(lines: readonly string[]): number {
  // An earlier step has succeeded, whatever it printed. BuildKit numbers its lines, and the classic builder its steps.
  const failed = lines.map((line) => /^(#\d+ )ERROR\b/.exec(line)?.[1]).find(Boolean);
  const stepStart = lines.findLastIndex((line) => /^Step \d+\/\d+ : /.test(line));
  // BuildKit begins a step with its command, as in `#5 [web 2/2] RUN …`, which may itself speak of errors.
  const isOutput = (line: string): boolean => line.startsWith(failed ?? '') && !/^#\d+ \[/.test(line);
  return lines.findIndex((line, index) => index > stepStart && isOutput(line) && errorPattern.test(line));
}

/** Returns the index at which a reader should begin: just above the first error, or else near the end. */
function findStart(lines: readonly string[]): number {
  const first = findFirstError(lines);
  return first === -1 ? lines.length : Math.max(0, first - 2);
}

/** Returns the lines from the first error on, and the last ones, in which the builder names the failed step. Pure. */
export function excerptOutput(lines: readonly string[]): readonly string[] {
  const start = findStart(lines);
  if (start >= lines.length - shownLineCount) return lastLinesOf(lines);
  return [...lines.slice(start, start + shownLineCount - lastLineCount - 1), '…', ...lines.slice(-lastLineCount)];
}

/** The screen gets the whole output. A command prints an excerpt, so a long one is stored, and a last line names the file. */
export async function createBuildError(
  env: NodeJS.ProcessEnv,
  project: string,
  summary: string,
  lines: readonly string[],
): Promise<OutputError> {
  const path = join(projectStateDir(env, project), 'failed-build.log');
  const store = () =>
    writePrivateFile(path, `${lines.join('\n')}\n`).then(
      () => [`the whole output is in ${path}`],
      ignoreError("store a build's output"),
    );
  const named = (lines.length > shownLineCount && (await store())) || [];
  const whole = { lines: [...lines, ...named], start: findStart(lines), firstError: findFirstError(lines) };
  return new OutputError('rejected.command-failed', summary, [...excerptOutput(lines), ...named], whole);
}

export const lastLinesOf = (lines: readonly string[]): readonly string[] => lines.slice(-shownLineCount);
