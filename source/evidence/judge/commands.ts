/** Finds the commands that keep failing and never succeed, on a server that only counts its errors. */
import { formatDuration } from '../../base/format.ts';
import type { ErrorRow } from '../../model/errors.ts';
import { classifyErrorCounter } from '../../systems/kit/client-errors/classify.ts';
import { isLongRun, isOverdue, measureRun } from '../classify/recurrence.ts';
import type { CommandSeries } from '../observe/work.ts';
import { hasStalled } from './outcome.ts';

type Samples = CommandSeries['samples'];

/** The totals have no times. Only this many failures are worth a wait, to see whether they go on. */
export const minCommandFailures = 5;
const minFailedShare = 0.2;
const quietMs = 2_500;

/** Describes each command since its last success. */
function listStreaks(samples: Samples) {
  const last = samples.at(-1);
  if (last === undefined) return [];

  return Object.entries(last.commands).map(([command, totals]) => {
    const counted = samples.filter(({ commands }) => command in commands);
    const streak = counted.filter(({ commands }) => commands[command]?.succeeded === totals.succeeded);
    const counts = streak.map(({ commands }) => commands[command]?.failed ?? 0);
    const times = streak
      .filter((_, index) => (counts[index] ?? 0) > (counts[index - 1] ?? Infinity))
      .map(({ at }) => at);
    const first = streak[0] ?? last;
    const failures = totals.failed - (counts[0] ?? 0);
    return {
      command,
      totals,
      first,
      last,
      failures,
      run: measureRun(times),
      hasSucceeded: streak.length < counted.length,
    };
  });
}

/** Whether further samples may show that a command is failing. */
export const mayCommandFail = (samples: Samples): boolean =>
  listStreaks(samples).some(({ totals: { failed, succeeded }, first, last, failures, run, hasSucceeded }) => {
    if (hasSucceeded) return false;
    if (failures > 1) return !isOverdue(run, last.at);
    return (
      last.at - first.at < quietMs * (1 + failures) &&
      failed >= Math.max(minCommandFailures, minFailedShare * succeeded)
    );
  });

export function findFailingCommands(member: string, samples: Samples, now: number): readonly ErrorRow[] {
  const rows: ErrorRow[] = [];
  for (const { command, first, last, failures, run, hasSucceeded } of listStreaks(samples)) {
    const spanMs = last.at - first.at;
    // The next sample may be due, so its absence does not end the run at once.
    const hasEnded = isOverdue(run, Math.max(last.at, now - 2 * quietMs));
    if (!isLongRun(run) || hasEnded || !hasStalled(spanMs, failures, hasSucceeded)) continue;

    // The server does not say which command had which error. The one that grew as much is taken.
    const distance = (code: string): number =>
      Math.abs((last.errors[code] ?? 0) - (first.errors[code] ?? 0) - failures);
    const grown = Object.keys(last.errors).filter(
      (code) => !['EXECABORT', 'BUSYGROUP'].includes(code) && last.errors[code] !== first.errors[code],
    );
    const [code] = grown.sort((a, b) => distance(a) - distance(b));
    // Without one, the failures are those of paws-top. A cluster's client follows a redirection.
    if (code === undefined || code === 'MOVED' || code === 'ASK') continue;

    rows.push({
      ...classifyErrorCounter(code),
      member,
      client: null,
      address: null,
      text: code,
      statement: command,
      count: failures,
      perSecond: Math.round((failures * 100_000) / spanMs) / 100,
      firstAt: run.firstAt,
      lastAt: run.lastAt,
      isOngoing: true,
      log: null,
      outcome: {
        result: 'failing',
        text: `no ${command} has succeeded in ${formatDuration(spanMs)}, and ${failures} have failed`,
      },
    });
  }
  return rows;
}
