/** The end of the workload's output, as a report may show it. */
import { clip, sanitizeLine } from '../../base/format.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { findLastError } from '../../logs/last-error.ts';

const maxKeptLength = 65_536;
const defaultLineCount = 40;
const maxLineLength = 300;
/** Longer lines are left out, because they are data and not messages. */
const maxRedactedLength = 4_000;

/** Node.js prints this for an `error` event without a listener, but not for a rejected promise (lib/events.js). */
export const isUnhandledErrorEvent = (line: string): boolean => line.includes("Emitted 'error' event");

/** Returns the last `count` lines. If a long stack trace has pushed the last error out, that error comes first. */
function chooseLines(lines: readonly string[], count: number): readonly string[] {
  const error = findLastError(lines.filter((line) => line.length <= maxLineLength));
  const last = lines.slice(-count);
  if (error === null || last.some((line) => sanitizeLine(line).includes(error))) return last;

  // The cause takes the place of up to three of the last lines, so those count as hidden too.
  const hidden = lines.slice(0, 3 - count);
  const cause = [error, ...hidden.filter(isUnhandledErrorEvent).slice(-1), '…'];
  return [...cause, ...last.slice(cause.length)];
}

export function createOutputTail() {
  let kept = '';
  let isTruncated = false;

  return {
    add(chunk: string): void {
      kept += chunk;
      if (kept.length <= 2 * maxKeptLength) return;
      kept = kept.slice(-maxKeptLength);
      isTruncated = true;
    },
    /** Redacts the secrets in `env`, the `knownSecrets`, and whatever looks like a secret. */
    read(env: NodeJS.ProcessEnv, knownSecrets: readonly string[], lineCount = defaultLineCount): readonly string[] {
      const redact = createLogRedactor(env, knownSecrets);
      const lines = kept.trimEnd().split(/\r*\n|\r/);
      if (isTruncated) lines[0] = '…';
      if (lines.join('') === '') return [];

      return chooseLines(lines, lineCount).map((line) => {
        if (line.length > maxRedactedLength) return `(a line of ${line.length} characters)`;
        const printable = sanitizeLine(line.replaceAll('\t', '    '));
        return clip(redact(printable), maxLineLength).trimEnd();
      });
    },
  };
}
