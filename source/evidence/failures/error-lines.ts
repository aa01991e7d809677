/** Chooses the lines that say why a service fails. */
import { sanitizeLine } from '../../base/format.ts';
import { findLastError } from '../../logs/last-error.ts';
import type { ContainerConfiguration, ContainerDetails } from '../../platform/container.ts';
import type { TimedLine } from '../../platform/log-lines.ts';
import { exitWindowMs } from '../explain/rank.ts';
import { classifyWording } from '../explain/wording.ts';
import { listSubjects } from './subjects.ts';

const maxLines = 200;
const maxLineLength = 2_000;
/** This is kept visible, because it shows that a script has Windows line endings. */
const carriageReturnAfterName = /\r(?=[':])/;
/**
 * The lines that are never the error: stack frames, an error's properties, answered requests, warnings, and the remarks
 * of package managers and watchers. An npm error does count if it names a file or a missing script.
 */
const asidePattern =
  /^\s+(?:at|from|File) |^\s+\w+: ['\d[-]|\b(?:GET|HEAD|POST|PUT|PATCH|DELETE) \/\S*(?: HTTP\S+)? \d{3}\b|favicon\.ico|\bwarn(?:ing)?\b|^npm (?:ERR!|error)(?!.*(?:: .*, \w+ '|Missing script))|Command failed|ELIFECYCLE|^\[nodemon\]/i;

/** Returns the last seconds of the run that has failed, which in a crash loop may be the previous one. */
export function selectLastWords(lines: readonly TimedLine[], details: ContainerDetails, hasExited: boolean): string[] {
  const { container, lastExitAt, lastStartAt = 0 } = details;
  const endedAt = (hasExited ? (container.finishedAt ?? lastExitAt) : undefined) ?? lines.at(-1)?.at ?? 0;
  // The engine notes the start only after the process has begun, and may have logged.
  const startedAt = lastStartAt <= endedAt ? lastStartAt - 1_000 : 0;
  return lines
    .filter(({ at }) => at >= Math.max(startedAt, endedAt - exitWindowMs))
    .slice(-maxLines)
    .map(({ text }) => sanitizeLine(text.slice(0, maxLineLength).replace(carriageReturnAfterName, '\\r')))
    .filter((text) => text.trim() !== '');
}

/** Returns the last error, unless a later line names what has failed. Earlier lines were evidently not fatal. */
export function chooseError(texts: readonly string[]): string | null {
  const lines = texts.filter((text) => !asidePattern.test(text));
  const error = findLastError(lines);
  const rest = error === null ? lines.slice(-5) : lines.slice(lines.findLastIndex((text) => text.trim() === error));
  const isFailure = (text: string): boolean => ['reason', 'failure', 'absence'].includes(classifyWording(text));
  return (rest.findLast((text) => listSubjects(text).length > 0) ?? error ?? rest.findLast(isFailure))?.trim() ?? null;
}

/** Returns the line of a health check's output that says why it failed. */
export function chooseCheckOutput({ output, result }: NonNullable<ContainerConfiguration['healthCheck']>): string {
  // curl prints its error at the end of its progress meter.
  const lines = output.split(/[\r\n]+|(?=curl: \()/).filter((line) => line.trim() !== '');
  return chooseError(lines.map(sanitizeLine)) ?? lines.at(-1) ?? `${result}, without output`;
}

/** Removes the prefixes that the engine and runc add to an error on its way up, and their final `: unknown`. */
export const unwrapEngineError = (text: string): string =>
  text.replace(
    /^.*(?:start container process|container process caused|during container init|on endpoint \S+ \(\w+\)): |: unknown$/g,
    '',
  );
