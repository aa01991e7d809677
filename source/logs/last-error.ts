/** Finds the error with which a program ended. Its last line is usually a frame, or the version of its runtime. */
import { sanitizeLine } from '../base/format.ts';
import { classifyError } from '../systems/advice/client-errors/classify.ts';
import { parseLogLevel } from './levels.ts';

/** The line that names an exception in Node.js, Python, Java, .NET, PHP, Go and Rust, or in Ruby. */
const exceptionPattern =
  /^(?:Caused by: | ?---> |Unhandled exception\. |Exception in thread "[^"]*" |Uncaught )?[\w.$:\\]*(?:[Ee]rror|Exception)\b[^:]{0,40}: \S|^(?:PHP )?Fatal error: |^panic: |panicked at |^\S+:\d+:in .*\([A-Z][\w:]*\)$/;
/** Frames, and what package managers add after their script has failed. */
const ignoredPattern = /^\s+(?:at|from|File) |^#\d+ |^npm (?:ERR!|error)|^error Command failed|ELIFECYCLE|^Traceback/;

/** Takes a log's last lines, oldest first. Returns null if none reports an error. The result is not redacted. */
export function findLastError(lines: readonly string[]): string | null {
  const candidates = lines
    .map((line) => sanitizeLine(line.slice(0, 2_000)))
    .filter((line) => !ignoredPattern.test(line));
  const exceptions = candidates.filter((line) => exceptionPattern.test(line));
  const error =
    exceptions.findLast((line) => classifyError(line) !== null) ??
    exceptions.at(-1) ??
    candidates.findLast((line) => ['error', 'fatal'].includes(parseLogLevel(line) ?? ''));
  return error?.trim() ?? null;
}
