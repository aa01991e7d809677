/**
 * Reads from a log whether its program is starting, is ready, or has crashed. Only a crash is a failure by itself. The
 * other signs help stack/services/ports.ts to decide what a closed port means.
 */

import { clip, sanitizeLine } from '../../base/format.ts';
import { stripEscapeSequences } from '../../logs/ansi.ts';
import { withoutNumbers } from '../../logs/entry/entry.ts';
import { findFirstErrorBefore, findLastError, findWholeError } from '../../logs/last-error.ts';
import { keepWhole } from '../../model/quotes.ts';
import type { LogSigns } from '../../model/service.ts';
import type { TimedLine } from '../../platform/log-lines.ts';
import { summarizeError } from './error-list.ts';
import { parseResponseStatus } from './responses.ts';
import { formatWholeError } from './whole-error.ts';

/** What nodemon, `node --watch`, Django, Puma's master, PM2, Deno and `dotnet watch` log when they outlive the program. */
const crashPattern =
  /\[nodemon\] app crashed|^Failed running '|Exception in thread django-main-thread|! Unable to load application|too many unstable restarts|^Watcher Process failed|dotnet watch .*Exited with error code/;
/** Uvicorn's reloader keeps the port open, and logs no more than Python does about any child process. */
const childCrashPattern = /^Process SpawnProcess-\d+:|Error loading ASGI app|Application startup failed/;
const reloaderPattern = /Started reloader process|detected changes in .*Reloading/;

/** Such a line begins a new attempt, in which an earlier crash no longer counts. */
const restartPattern =
  /\b(?:restarting(?! on file)|reloading|rerunning)\b|\[nodemon\] starting|file changes with \w+Reloader|file change(?:d| detected)|Started server process/i;
const buildPattern = /\b(?:compiling|building|bundling|installing|migrating|migrations?|optimi[sz]ing|seeding)\b/i;
const bootPattern =
  /\b(?:starting|booting|loading|initiali[sz]ing|downloading|fetching|resolving|applying|performing|preparing|generating|collecting)\b/i;
/** Recognises a background worker. Its errors and waits are those of its jobs, and say nothing about its own start. */
const workerPattern =
  /^(?=.*\b(?:celery|sidekiq|jobs|queues?|consumer|tasks)\b).*\b(?:ready|listening|waiting|started)\b|\b(?:starting (?:the )?worker|worker (?:is )?start(?:ing|ed))\b/i;
const waitPattern = /\b(?:retry(?:ing)?|trying again|reconnecting|sleeping|waiting(?! for (?:file )?changes))\b/i;
const readyPattern =
  /\b(?:listening|listens|running (?:on|at)|serving|started (?:server )?(?:on|at)|ready|booted|startup complete)\b|\bLocal: |Starting (?:\S+ ){0,4}server (?:at|on) |Development Server .* started/i;
const notReadyPattern = /\b(?:not|will|until|once|when|wait(?:ing)?|udp|debugger|is the server)\b/i;
/**
 * Captures the number in `port 3000`, `localhost:3000` or `on 3000`, but not a part of a time, a date or an address.
 */
const portPattern = /(?:\bport(?:\(s\))?"?[:= ]+|(?:[a-z\]*: ]|\d\.\d{1,3}):|\b(?:on|at) )(\d{2,5})(?![\d:-]|\.\d)/gi;
/** The failures of builds, shells and supervisors, which have no level and name no exception. */
const failurePattern =
  /\b(?:failed to (?:build|compile|start)|(?:build|compilation) failed|could not compile|Found [1-9]\d* errors?|error TS\d+|entered FATAL state|Segmentation fault|exit(?:ed)?:? (?:with )?(?:code|status):? [1-9]|clean exit - waiting)| \[[EF]\] |\bconnection refused|(?:^|\d )Killed\b|: (?:command )?not found$/i;
const serverPattern =
  /\b(?:vite|astro|nuxt|next\.js|angular|webpack|django|statreloader|flask|uvicorn|gunicorn|puma|rails|laravel|artisan|hugo|jekyll)\b/i;

/** Matches a request that the program has sent: it has a whole URL before `HTTP/`. An access log has one only later. */
const outgoingPattern = /:\/\/.*HTTP\//;

/** A server may still finish its last requests for this long after it has closed its port. */
const drainMs = 5_000;
const maxLineLength = 500;
/** A watcher or a package manager adds about this many lines of its own after the error. */
const maxLinesAfterError = 6;

type Phase = LogSigns['phase'];

/** `starting` means a build or a restart, and `booting` is a vaguer sign of a start, such as "loading". */
function classifyLine(text: string, hasReloader: boolean): Phase {
  if (crashPattern.test(text) || (hasReloader && childCrashPattern.test(text))) return 'crashed';
  if (parseResponseStatus(text) !== null) return 'ready';
  // A stack trace quotes source code, which may have any word. A server's "Local: URL" line is indented too.
  if (isContinuation(text) && !/Local: |ready in/.test(text)) return 'unknown';
  if (waitPattern.test(text)) return 'waiting';
  if (failurePattern.test(text) || findLastError([text]) !== null) return 'error';
  if (readyPattern.test(text) && !notReadyPattern.test(text)) return 'ready';
  if (restartPattern.test(text) || buildPattern.test(text)) return 'starting';
  return bootPattern.test(text) ? 'booting' : 'unknown';
}

const isAnswer = (text: string): boolean => parseResponseStatus(text) !== null && !outgoingPattern.test(text);
/** Whether a line continues an error: it is indented or empty, closes a bracket, points at code, or is npm's remark. */
const isContinuation = (text: string): boolean => /^(?:\s\s|\s(?:at|from) |[}\])^]|npm |$)/.test(text);
const toText = ({ text }: TimedLine): string => {
  const start = text.slice(0, maxLineLength);
  const indent = /^(?:\t|\s\s)/.test(start) ? '  ' : '';
  // With a terminal, `node --watch` clears it with ESC c before "Restarting" (lib/internal/main/watch_mode.js).
  return indent + sanitizeLine(stripEscapeSequences(start)).trim();
};

const changePattern = /start|load|listen|ready|crash|fail|error|exception|panic|fatal|kill|exit|fault/i;
/** A quick test for the lines of a service that works: only these are a reason to look at it again. */
export const maySignalChange = ({ text }: TimedLine): boolean => changePattern.test(text.slice(0, maxLineLength));

type Run = {
  /** By the engine's clock. */
  readonly startedAt: number;
  readonly now: number;
  /** Since when the container is known to serve no port. Undefined if it was ever seen to serve one. */
  readonly unservedSince?: number | undefined;
  readonly argv: readonly string[];
  readonly redact: (text: string) => string;
};

/**
 * `lines` are the last ones of one run of a container. A file watcher may restart the program within that run, so the
 * phase and the error come only from the current attempt: the lines since the last restart.
 */
export function readLogSigns(lines: readonly TimedLine[], run: Run): LogSigns {
  const { startedAt, now, unservedSince = Infinity, argv, redact } = run;
  const texts = lines.map(toText);
  const hasReloader = argv.includes('--reload') || texts.some((text) => reloaderPattern.test(text));
  const phases = texts.map((text) => classifyLine(text, hasReloader));
  const restartIndex = texts.findLastIndex((text, index) => phases[index] === 'starting' && restartPattern.test(text));
  const attemptStart = Math.max(0, restartIndex);
  const attempt = texts.slice(attemptStart);
  // nodemon's last line decides even if more follows, which may come from another program in the same container.
  const nodemonLine = texts.findLast((text) => text.includes('[nodemon] ')) ?? '';
  const phase = crashPattern.test(nodemonLine) ? 'crashed' : findPhase(attempt, phases.slice(attemptStart));
  const readyLines = texts.filter((_, index) => phases[index] === 'ready');
  const announcements = readyLines.filter((text) => parseResponseStatus(text) === null);
  const ports = announcements.flatMap((text) => [...text.matchAll(portPattern)].map(([, port]) => Number(port)));
  const isRetrying = phase === 'waiting' && phases.slice(-maxLinesAfterError).includes('error');
  const hasFailed = phase === 'error' || phase === 'crashed' || isRetrying;
  const error = hasFailed ? findError(lines.slice(attemptStart), attempt) : null;
  const lastNewLine = lines[attemptStart + findLastNewIndex(attempt)];
  const progressAt = findProgressAt(lines, texts, phases, now);
  const lastAnswer = lines[texts.findLastIndex(isAnswer)];

  return {
    phase,
    announcedPorts: [...new Set(ports)],
    hasAnswered: lastAnswer !== undefined && lastAnswer.at < unservedSince + drainMs,
    quietMs: Math.max(0, Math.round(now - (lastNewLine?.at ?? startedAt))),
    ...(progressAt !== null && { progressMs: Math.max(0, Math.round(now - progressAt)) }),
    ...(error === null ? { error } : quoteError(error, lines, redact)),
    server: serverPattern.exec([...argv, ...texts].join('\n'))?.[0].toLowerCase() ?? null,
  };
}

/** Returns the phase of the last line that shows one. Within an attempt, a crash lasts until a `ready` line. */
function findPhase(texts: readonly string[], phases: readonly Phase[]): Phase {
  if (phases.lastIndexOf('crashed') > phases.lastIndexOf('ready')) return 'crashed';

  const index = phases.findLastIndex((phase) => phase !== 'unknown');
  const phase = phases[index] ?? 'unknown';
  const later = texts.slice(index + 1).filter((text) => !isContinuation(text));
  const isWorker = texts.some((text) => workerPattern.test(text));
  if (isWorker && phase !== 'starting' && phase !== 'ready') return 'unknown';
  // A program that goes on logging has survived its error.
  return phase === 'error' && later.length > maxLinesAfterError ? 'unknown' : phase;
}

function quoteError(line: string, lines: readonly TimedLine[], redact: Run['redact']) {
  const error = clip(summarizeError(redact(line)), 300);
  const whole = findWholeError(
    lines.map(({ text }) => text),
    line,
  );
  return { error, ...keepWhole(error, formatWholeError(whole, redact)) };
}

/** The whole line is returned, because a secret that was cut off would no longer be recognised. */
function findError(lines: readonly TimedLine[], texts: readonly string[]): string | null {
  const failed = lines[texts.findLastIndex((text) => failurePattern.test(text) || crashPattern.test(text))];
  const logged = lines.map(({ text }) => text);
  const error = findLastError(logged);
  if (error !== null) return findFirstErrorBefore(logged, error);
  return failed === undefined ? null : sanitizeLine(failed.text);
}

/** Matches the dates and times with which loggers begin a line, such as `2027-01-09T12:00:01.123Z`. */
const timePattern = /\d+[-/]\d+[-/]\d+T?|\d+:\d\d:\d\d(?:[.,]\d+)?Z?|"(?:time|ts|timestamp)":[\d.]+/g;
/** Matches `17/200`, `17 of 200`, `8 %`, and the reports of PostgreSQL's recovery (log_startup_progress_interval). */
const sharePattern = /\b\d+(?: ?\/ ?| of )\d+\b|\d ?%|, elapsed time: \d/;
/** A line need not be a recognised error to be no progress. */
const troublePattern = /\b(?:error|exception|fatal|failed|cannot|could not|unable to)\b/i;
const troublePhases: readonly (Phase | undefined)[] = ['error', 'waiting', 'crashed'];
/** A retry may wait twice as long as the one before it. */
const maxBackOffFactor = 3;

/** Whether these errors and waits recur, and the next one may still come. Two different ones are no loop. */
function isLooping(troubles: readonly TimedLine[], now: number): boolean {
  const templates = new Set(troubles.map(({ text }) => withoutNumbers(text)));
  if (troubles.length < 3 && templates.size === troubles.length) return false;
  const pausesMs = troubles.map(({ at }, index) => at - (troubles[index - 1]?.at ?? at));
  return now - (troubles.at(-1)?.at ?? 0) < maxBackOffFactor * Math.max(...pausesMs);
}

/**
 * Returns when the log last showed progress since its last error or wait: a line with new words, or a step of a start
 * with a new number. Null if there is none, in a loop, or for a worker, whose lines are about its jobs.
 */
function findProgressAt(
  lines: readonly TimedLine[],
  texts: readonly string[],
  phases: readonly Phase[],
  now: number,
): number | null {
  const isTrouble = texts.map((text, index) => troublePhases.includes(phases[index]) || troublePattern.test(text));
  const troubles = lines.filter((_, index) => isTrouble[index]);
  if (isLooping(troubles, now) || texts.some((text) => workerPattern.test(text))) return null;

  const keys = texts.map((text) => {
    const timeless = text.replace(timePattern, '');
    const isStep = [buildPattern, bootPattern, sharePattern].some((pattern) => pattern.test(timeless));
    return isStep ? timeless : withoutNumbers(text);
  });
  const newIndex = keys.findLastIndex((key, index) => keys.indexOf(key) === index);
  // An indented line may be a step, as in Django, unless it continues an error.
  const troubleIndex = isTrouble.lastIndexOf(true);
  const continuesError = troubleIndex >= 0 && texts.slice(troubleIndex + 1).every(isContinuation);
  return newIndex > troubleIndex && !continuesError ? (lines[newIndex]?.at ?? null) : null;
}

/** A line that only repeats an earlier one with other numbers is not new. */
function findLastNewIndex(texts: readonly string[]): number {
  const templates = texts.map(withoutNumbers);
  return templates.findLastIndex((template, index) => templates.indexOf(template) === index);
}
