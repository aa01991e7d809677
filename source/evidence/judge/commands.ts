/**
 * Finds the Redis commands that keep failing and never succeed. Redis does not log errors, but only counts them for
 * each command and for each error code, so everything here follows from the differences between samples of those
 * counts.
 */
import { formatDuration } from '../../base/format.ts';
import type { ErrorRow } from '../../model/errors.ts';
import { classifyErrorCounter, isConnectionError } from '../../systems/advice/client-errors/classify.ts';
import { isLongRun, isOverdue, measureRun } from '../classify/recurrence.ts';
import type { CommandSeries } from '../observe/work.ts';
import { hasStalled } from './outcome.ts';

type Samples = CommandSeries['samples'];
type Sample = Samples[number];

/** The samples of one command since its last success. */
type Streak = {
  readonly command: string;
  /** Its counts since the server started. */
  readonly totals: Sample['commands'][string];
  readonly first: Sample;
  readonly last: Sample;
  /** The failures between `first` and `last`. */
  readonly failures: number;
  /** The times of the samples that had more failures than the one before. */
  readonly run: ReturnType<typeof measureRun>;
  /** It succeeded between two earlier samples. */
  readonly hasSucceeded: boolean;
};

/** Redis's totals do not say when a command failed. From this many failures on, `status` waits to see if they go on. */
export const minCommandFailures = 5;
/** With fewer failures for each success, the command mostly works, and `status` does not wait for it. */
const minFailuresPerSuccess = 0.2;
/** How long `status` waits for the first new failure, and then for the second, which shows their rhythm. */
const nextFailureWaitMs = 2_500;
/** The next sample may be due, so the time since the last one counts as silence only beyond this. */
const sampleGraceMs = 5_000;
/** These show no failure of their own: EXECABORT follows another error, and BUSYGROUP means that a group exists. */
const incidentalErrors = ['EXECABORT', 'BUSYGROUP'];
/** A cluster's client follows these to another node. */
const redirections = ['MOVED', 'ASK'];

/** Whether further samples may show that a command is failing. It becomes false once a command's failures end. */
export const mayCommandFail = (samples: Samples): boolean => listStreaks(samples, 0).some(isWorthWatching);

/** A client's failed requests, and the error that it has logged with the last one. */
type ClientFailure = {
  readonly error: Pick<ErrorRow, 'kind' | 'text'>;
  /** Its commands have failed at least this often after `since`, and not after `until`. */
  readonly count: number;
  readonly since: number;
  readonly until: number;
};

/**
 * Whether the commands behind a client's failure have succeeded since, given each server's samples. Redis does not say
 * whose command has failed. So the commands that work again must have failed often enough to be the client's, and those
 * without a success too rarely.
 */
export function haveCommandsRecovered(servers: readonly Samples[], failure: ClientFailure): boolean {
  const suspects = servers.flatMap((samples) => listSuspects(samples, failure));
  const sumFailures = (list: typeof suspects): number => list.reduce((sum, { failed }) => sum + failed, 0);
  const recovered = suspects.filter(({ streak }) => streak.hasSucceeded && streak.failures === 0);
  const unproven = suspects.filter(({ streak }) => !streak.hasSucceeded);
  return sumFailures(recovered) >= failure.count && sumFailures(unproven) < failure.count;
}

/** Lists a server's commands that may be the client's, each with how often it may have failed for that client. */
function listSuspects(samples: Samples, { error, since, until }: ClientFailure) {
  const before = samples.findLast(({ at }) => at < since);
  const later = samples.filter(({ at }) => at > until);
  const hasCountedError = Object.entries(later[0]?.errors ?? {}).some(
    ([code, count]) => count > (before?.errors[code] ?? 0) && classifyErrorCounter(code).kind === error.kind,
  );
  if (!hasCountedError) return [];

  const countFailed = (command: string, sample: Sample | undefined): number => sample?.commands[command]?.failed ?? 0;
  // Every script fails once, before the server has it. Its success therefore says nothing about most errors.
  const mayBeOfScript = error.kind === 'privilege' || isConnectionError(error.kind) || /script/i.test(error.text);
  return listStreaks(later, 0)
    .filter(({ command }) => command !== 'EVALSHA' || mayBeOfScript)
    .map((streak) => ({ streak, failed: countFailed(streak.command, later[0]) - countFailed(streak.command, before) }));
}

/** Names the commands that have never succeeded. Their counts have no times, so the failures may be long over. */
export function listNeverSucceeded(samples: Samples): readonly string[] {
  const errors = Object.entries(samples.at(-1)?.errors ?? {});
  // Only errors that show a real failure count. READONLY does not: like a redirection, it sends a client to the master.
  const counts = errors.filter(([code]) => ![...incidentalErrors, ...redirections, 'READONLY'].includes(code));
  const isExplained = (failed: number): boolean => counts.some(([, count]) => count >= failed);
  return listStreaks(samples, 0)
    .filter(({ totals }) => totals.succeeded === 0 && totals.failed >= minCommandFailures && isExplained(totals.failed))
    .map(({ command, totals }) => `${command} (${totals.failed} failures, no success)`);
}

/**
 * Returns a row for each command that has failed without a success for long enough to rule out chance. If it has
 * succeeded since the time `recentSince`, that takes more failures (see `hasStalled`).
 */
export function findFailingCommands(
  member: string,
  samples: Samples,
  now: number,
  recentSince = 0,
): readonly ErrorRow[] {
  const rows: ErrorRow[] = [];
  for (const streak of listStreaks(samples, recentSince)) {
    const { first, last, failures, run, hasSucceeded } = streak;
    const code = guessErrorCode(streak);
    // If no error's count has grown, the failures are those of paws-top, which the counts leave out.
    if (code === undefined || redirections.includes(code)) continue;
    if (!hasStalled(last.at - first.at, failures, hasSucceeded)) continue;

    const isOngoing = isLongRun(run) && !isOverdue(run, Math.max(last.at, now - sampleGraceMs));
    // The server does not say who sent a command, so a few failures may have been typed.
    const isUnresolved = !isOngoing && failures >= minCommandFailures;
    if (isOngoing || isUnresolved)
      rows.push({ ...toErrorRow(member, code, streak), isOngoing, ...(isUnresolved && { isUnresolved }) });
  }
  return rows;
}

function listStreaks(samples: Samples, recentSince: number): readonly Streak[] {
  const last = samples.at(-1);
  if (last === undefined) return [];

  return Object.entries(last.commands).map(([command, totals]) => {
    const countFailed = ({ commands }: Sample): number => commands[command]?.failed ?? 0;
    const counted = samples.filter(({ commands }) => command in commands);
    const sinceSuccess = counted.filter(({ commands }) => commands[command]?.succeeded === totals.succeeded);
    const withNewFailures = sinceSuccess.filter((sample, index) => {
      const previous = sinceSuccess[index - 1];
      return previous !== undefined && countFailed(sample) > countFailed(previous);
    });
    const first = sinceSuccess[0] ?? last;
    return {
      command,
      totals,
      first,
      last,
      failures: totals.failed - countFailed(first),
      run: measureRun(withNewFailures.map(({ at }) => at)),
      hasSucceeded: counted.some(({ at }) => at >= recentSince && at < first.at),
    };
  });
}

/** Whether a command has not succeeded between the samples, and its next failure may still come. */
function isWorthWatching({ totals, first, last, failures, run, hasSucceeded }: Streak): boolean {
  if (hasSucceeded) return false;
  if (failures > 1) return !isOverdue(run, last.at);

  const hasFailedOften = totals.failed >= Math.max(minCommandFailures, minFailuresPerSuccess * totals.succeeded);
  return hasFailedOften && last.at - first.at < nextFailureWaitMs * (1 + failures);
}

/** The server does not say which command had which error, so this takes the one whose count grew most alike. */
function guessErrorCode({ first, last, failures }: Streak): string | undefined {
  const measureGrowth = (code: string): number => (last.errors[code] ?? 0) - (first.errors[code] ?? 0);
  const grown = Object.keys(last.errors).filter(
    (code) => !incidentalErrors.includes(code) && measureGrowth(code) !== 0,
  );
  return grown.sort((a, b) => Math.abs(measureGrowth(a) - failures) - Math.abs(measureGrowth(b) - failures))[0];
}

function toErrorRow(member: string, code: string, { command, first, last, failures, run }: Streak): ErrorRow {
  const spanMs = last.at - first.at;
  const perSecond = failures / (spanMs / 1_000);
  return {
    ...classifyErrorCounter(code),
    member,
    client: null,
    address: null,
    text: code,
    statement: command,
    count: failures,
    perSecond: Number(perSecond.toFixed(2)),
    firstAt: run.firstAt,
    lastAt: run.lastAt,
    isOngoing: true,
    log: null,
    outcome: {
      result: 'failing',
      text: `no ${command} has succeeded in ${formatDuration(spanMs)}, and ${failures} have failed`,
    },
  };
}
