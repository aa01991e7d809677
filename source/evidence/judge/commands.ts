/**
 * Finds the Redis commands that keep failing and never succeed. Redis does not log errors, but only counts them for
 * each command and for each error code, so everything here follows from the differences between samples of those
 * counts.
 */
import { formatDuration, sanitizeLine } from '../../base/format.ts';
import type { ErrorRow } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import { classifyErrorCounter, isConnectionError } from '../../systems/advice/client-errors/classify.ts';
import { isLongRun, isOverdue, maxPauseMs, measureRun } from '../classify/recurrence.ts';
import type { CommandSeries } from '../observe/work.ts';
import { toLastSeen, unknowableMs } from './last-seen.ts';
import { hasStalled } from './outcome.ts';
import type { Period } from './symptoms.ts';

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
/** These also answer commands that the samples leave out, such as a replica's PING before its login. */
const sharedErrors = ['NOPERM', 'NOAUTH', 'WRONGPASS', 'ERR', ...incidentalErrors];

const sum = (counts: readonly number[]): number => counts.reduce((total, count) => total + count, 0);
const countFailed = (command: string, sample: Sample | undefined): number => sample?.commands[command]?.failed ?? 0;

/**
 * Returns a server's history without the failures that earlier runs of paws-top may have caused. Of a command that the
 * server refuses to paws-top too, only the failures since the first recent sample remain.
 */
export function listHistoryWithoutProbes({ history, samples }: CommandSeries): Samples {
  const [start] = samples;
  const probed = Object.entries(samples.at(-1)?.commands ?? {}).filter(([, totals]) => totals.mayIncludeProbes);
  if (start === undefined || probed.length === 0) return history;

  return history.map((sample) => {
    const commands = { ...sample.commands };
    for (const [command] of probed) {
      const totals = commands[command];
      if (totals === undefined || sample.at < start.at) delete commands[command];
      else commands[command] = { ...totals, failed: totals.failed - countFailed(command, start) };
    }
    return { ...sample, commands };
  });
}

/** Whether further samples may show that a command is failing. It becomes false once a command's failures end. */
export const mayCommandFail = (samples: Samples): boolean => listStreaks(samples, 0).some(isWorthWatching);

/** Whether an error is about one key or channel, so that the same command can succeed on others. */
export const isAboutKey = (text: string): boolean => /\bWRONGTYPE\b|permissions to access/.test(text);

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
export function haveCommandsRecovered(servers: readonly CommandSeries[], failure: ClientFailure): boolean {
  const suspects = servers.flatMap(({ history }) => listSuspects(history, failure));
  const sumFailures = (list: typeof suspects): number => sum(list.map(({ failed }) => failed));
  const recovered = suspects.filter(({ streak, isProven }) => isProven && streak.failures === 0);
  // Failures that may be paws-top's own must not delay a recovery. They may also be the client's, so they count above.
  const withoutProbes = servers.flatMap((series) => listSuspects(listHistoryWithoutProbes(series), failure));
  const unproven = withoutProbes.filter(({ isProven }) => !isProven);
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

  // Every script fails once, before the server has it. Its success therefore says nothing about most errors.
  const mayBeOfScript = error.kind === 'privilege' || isConnectionError(error.kind) || /script/i.test(error.text);
  // A command that has also succeeded between the client's failures is in use for other keys.
  const during = samples.filter(({ at }) => at >= since && at <= until);
  const shared = isAboutKey(error.text) ? listStreaks(during, 0).filter(({ hasSucceeded }) => hasSucceeded) : [];
  return listStreaks(later, 0)
    .filter(({ command }) => command !== 'EVALSHA' || mayBeOfScript)
    .map((streak) => ({
      streak,
      failed: countFailed(streak.command, later[0]) - countFailed(streak.command, before),
      isProven: streak.hasSucceeded && !shared.some(({ command }) => command === streak.command),
    }));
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
 * Notes the commands that the ACL has refused, and that have not been seen to succeed since. It is only a note, because
 * the counts do not say whether the refusals or the successes came last, unless a sample lies between them.
 */
export function noteRefusedCommands(member: string, history: Samples, now: number): Finding | null {
  const last = history.at(-1);
  const unproven = listStreaks(history, 0)
    .filter(({ totals }) => !totals.isNeverRejected)
    .map((streak) => findUnprovenFailures(streak, history))
    .filter(({ failed, seenAt }) => failed > 0 && now - seenAt < unknowableMs);
  if (last === undefined || sum(unproven.map(({ failed }) => failed)) < minCommandFailures) return null;

  const since = Math.min(...unproven.map(({ since }) => since));
  const before = history.find(({ at }) => at === since);
  if (countRefusals(before, last) < minCommandFailures) return null;

  const text = `${member} has refused commands with NOPERM, and nothing shows that they have succeeded since`;
  const counts = unproven.map(({ command, failed }) => `${command} ${failed}`).join(', ');
  return {
    ...createReason('containers.outcome-unknown', 'ok', member, sanitizeLine(text)),
    evidence: [sanitizeLine(`failures by command: ${counts}; ACL LOG on ${member} names the user and the reason`)],
  };
}

/**
 * Reports commands that keep getting NOPERM or WRONGTYPE. Successes between the errors end nothing, as those may be on
 * other keys. Once the errors have stopped, it takes a success of each command, or a change of a client (`since`).
 */
export function judgeKeyErrors(member: string, series: CommandSeries, { since, now }: Period): Finding | null {
  const history = listHistoryWithoutProbes(series);
  // The counts have no times, so only samples that are close together show when errors occurred.
  const hasNewErrors = (before: Sample | undefined, sample: Sample): boolean =>
    before !== undefined &&
    sample.at - before.at <= maxPauseMs &&
    ((sample.errors.WRONGTYPE ?? 0) > (before.errors.WRONGTYPE ?? 0) || countRefusals(before, sample) > 0);
  const withErrors = history.filter((sample, index) => hasNewErrors(history[index - 1], sample));
  const run = measureRun(withErrors.map(({ at }) => at));
  const first = history.findLast(({ at }) => at < run.firstAt);
  const last = withErrors.at(-1);
  const latest = history.at(-1);
  if (last === undefined || latest === undefined) return null;

  const codes = ['NOPERM', 'WRONGTYPE'].filter((code) => (last.errors[code] ?? 0) > (first?.errors[code] ?? 0));
  const failing = Object.entries(last.commands)
    .filter(([command, { failed }]) => failed > countFailed(command, first))
    .filter(([, { isNeverRejected }]) => codes.some((code) => code !== 'NOPERM' || !isNeverRejected));
  if (sum(failing.map(([, { failed }]) => failed)) < minCommandFailures) return null;

  const errors = `commands with ${codes.join(' and ')}`;
  const counts = failing.map(([command, { failed }]) => `${command} ${failed}`).join(', ');
  const toFinding = (text: string): Finding => ({
    ...createReason('containers.outcome-unknown', 'unknown', member, sanitizeLine(text)),
    evidence: [sanitizeLine(`failures by command: ${counts}`)],
  });
  if (!isOverdue(run, Math.max(latest.at, now - sampleGraceMs)))
    return toFinding(`${member} keeps answering ${errors}, and nothing shows whether that work gets done`);

  const haveSucceeded = failing.every(([command]) => {
    const afterErrors = history.find((sample) => countFailed(command, sample) === countFailed(command, latest));
    return latest.commands[command]?.succeeded !== afterErrors?.commands[command]?.succeeded;
  });
  if (haveSucceeded || last.at < since + sampleGraceMs) return null;
  const fix = 'Correct the client that sends these commands, then restart it or repeat its work.';
  const stopped = toLastSeen(toFinding(`${member} kept answering ${errors}`), now - last.at, false);
  return { ...stopped, fix: `${fix} If it expects the errors, accept ${stopped.code}.` };
}

/** Whether the samples span enough time for a command in frequent use to show a success. */
export const hasWaitedForSuccess = (samples: Samples): boolean =>
  (samples.at(-1)?.at ?? 0) - (samples[0]?.at ?? 0) >= nextFailureWaitMs;

/**
 * Counts the failures that may have come after a command's last success. `since` is the time of the last sample without
 * them, or 0 if there is none. `seenAt` is that of the first sample with all of them.
 */
function findUnprovenFailures({ command, totals, first, last }: Streak, history: Samples) {
  const before = history.findLast(({ at }) => at < first.at);
  const seen = history.find((sample) => countFailed(command, sample) === totals.failed) ?? last;
  return { command, failed: totals.failed - countFailed(command, before), since: before?.at ?? 0, seenAt: seen.at };
}

/** Returns how many failures of the sampled commands can have been answered with NOPERM. */
function countRefusals(before: Sample | undefined, last: Sample): number {
  const measureGrowth = (code: string): number => (last.errors[code] ?? 0) - (before?.errors[code] ?? 0);
  const failures = Object.entries(last.commands).map(([command, { failed }]) => failed - countFailed(command, before));
  const otherErrors = Object.keys(last.errors).filter((code) => !sharedErrors.includes(code));
  return Math.min(measureGrowth('NOPERM'), sum(failures) - sum(otherErrors.map(measureGrowth)));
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
    const counted = samples.filter(({ commands }) => command in commands);
    const sinceSuccess = counted.filter(({ commands }) => commands[command]?.succeeded === totals.succeeded);
    const withNewFailures = sinceSuccess.filter((sample, index) => {
      const previous = sinceSuccess[index - 1];
      return previous !== undefined && countFailed(command, sample) > countFailed(command, previous);
    });
    const first = sinceSuccess[0] ?? last;
    return {
      command,
      totals,
      first,
      last,
      failures: totals.failed - countFailed(command, first),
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
