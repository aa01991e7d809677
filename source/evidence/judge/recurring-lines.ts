/** Finds the warnings and errors that a member keeps logging, and turns them into findings. */
import { clip, formatDuration, sanitizeLine } from '../../base/format.ts';
import { toPlainPostgresLine } from '../../base/log-formats/postgres-json.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import type { SystemName } from '../../base/topology.ts';
import { parseLogLevel } from '../../logs/levels.ts';
import { parseLogLine } from '../../logs/parse-line.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { RecurringLogLine } from '../../model/evidence.ts';
import type { Finding } from '../../model/finding.ts';
import { createObstacle, createReason } from '../../model/member-reasons.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { readLogText } from '../../systems/kit/facts-logs.ts';
import type { LogRules } from '../../systems/kit/inspection.ts';
import { findCrashCause } from '../../systems/kit/restart-causes.ts';

export type TimedLine = { readonly at: number; readonly text: string };
export type Recurrence = Omit<RecurringLogLine, 'system' | 'member'> & {
  /** The name of the member for which the line shows a failover obstacle. */
  readonly obstacleOf?: string;
};

const windowMs = 600_000;
const maxLines = 1_000;
/** The limit cuts off the newest lines, so it must allow for long ones. */
const maxBytes = maxLines * 4_096;
const maxLineLength = 240;
const maxRecurrences = 3;
/** A line recurs if it was logged in at least this many different seconds, over at least `minSpanMs`. */
const minSeconds = 5;
const minSpanMs = 10_000;
/** The last lines of a flooded log may cover less time than that. A line in this many of its seconds is still shown. */
const minSecondsInFlood = 3;
/** PostgreSQL retries a failed archive command every 60 s (src/backend/postmaster/pgarch.c). */
const maxPauseMs = 70_000;
/** A rarer line stays out of the verdict, which could not clear promptly after a fix. */
const maxVerdictPauseMs = 10_000;
/** A line's usual pause is taken from this many of its latest pauses. */
const recentPauseCount = 8;
/** A line has stopped recurring once it is overdue by more than this. */
const overdueMs = 2_000;

/** Reads a container's last lines since `since`, by the engine's clock. @throws StackError */
export async function readRecentLines(
  platform: Platform,
  id: string,
  since: number,
  now: number,
): Promise<TimedLine[]> {
  const sinceSeconds = Math.floor(Math.max(since, now - windowMs) / 1_000);
  const log = await readLogText({ platform, id }, { since: `${sinceSeconds}.0`, tail: maxLines }, maxBytes);

  const lines: TimedLine[] = [];
  for (const line of log.split(/\r?\n/)) {
    // The engine puts a timestamp and a space before each line.
    const space = line.indexOf(' ');
    const at = Date.parse(line.slice(0, space));
    if (!Number.isNaN(at)) lines.push({ at, text: toPlainPostgresLine(line.slice(space + 1)) });
  }
  return lines;
}

/** Finds the warnings and errors that are still recurring at `now`: those for the verdict first, then the most frequent. */
export function findRecurrences(
  lines: readonly TimedLine[],
  rules: readonly LogRules[],
  env: ContainerDetails['env'],
  now: number,
): readonly Recurrence[] {
  // Each system has patterns for lines that count despite a low level (`alsoProblems`), that never count (`noise`), and
  // that concern the cluster's own workings, such as replication (`machinery`).
  const matches = (rule: 'alsoProblems' | 'noise' | 'machinery', text: string): boolean =>
    rules.some((logRules) => logRules[rule]?.test(text));
  const isProblem = (text: string): boolean =>
    ['warning', 'error', 'fatal'].includes(parseLogLevel(text) ?? '') || matches('alsoProblems', text);
  const problems = lines.filter(({ text }) => isProblem(text) && !matches('noise', text));

  const redact = createLogRedactor(env);
  // Some lines show that another member could not take over in a failover. The pattern captures its name.
  const findBlockedMember = (text: string) =>
    rules.map(({ obstacle }) => obstacle?.pattern.exec(text)?.[1]).find(Boolean);
  const groups = Map.groupBy(problems, ({ text }) => `${findBlockedMember(text)} ${toLineTemplate(text)}`);

  const recurrences: Recurrence[] = [];
  for (const group of groups.values()) {
    const run = findOngoingRun(group, now, lines.length >= maxLines);
    const first = run?.lines[0];
    const last = run?.lines.at(-1);
    if (run === null || first === undefined || last === undefined) continue;

    const isSteady = run.isLong && run.pauseMs <= maxVerdictPauseMs;
    const obstacleOf = isSteady ? findBlockedMember(last.text) : undefined;
    const affectsVerdict = obstacleOf !== undefined || (isSteady && matches('machinery', last.text));
    const summary = sanitizeLine(summarizeLogLine(last.text));
    const line = clip(redact(summary), maxLineLength);
    recurrences.push({
      line,
      count: run.lines.length,
      since: first.at,
      affectsVerdict,
      ...(obstacleOf && { obstacleOf }),
    });
  }

  return recurrences
    .sort((a, b) => Number(b.affectsVerdict) - Number(a.affectsVerdict) || b.count - a.count)
    .slice(0, maxRecurrences);
}

/** Returns a line without its time and level. A structured line keeps its error field. */
export function summarizeLogLine(text: string): string {
  const { message, fields } = parseLogLine(text);
  return [message, ...fields.filter(([name]) => name === 'error').map(([, value]) => value)].join(': ');
}

/** Removes what differs between occurrences: every word with a digit, such as a time, an address or an ID. */
export const toLineTemplate = (text: string): string =>
  parseLogLine(text)
    .message.slice(0, maxLineLength)
    .replace(/\w+/g, (word) => (/\d/.test(word) ? '0' : word));

/** Returns the latest unbroken run of occurrences and its usual pause; null if it is too short or has stopped. */
function findOngoingRun(group: readonly TimedLine[], now: number, isFlooded: boolean) {
  const start = group.findLastIndex(({ at }, index) => {
    const previousAt = group[index - 1]?.at ?? -Infinity;
    return at - previousAt > maxPauseMs;
  });
  const lines = group.slice(start);

  const seconds = [...new Set(lines.map(({ at }) => Math.floor(at / 1_000)))];
  const pausesMs = seconds.slice(1).map((second, index) => (second - (seconds[index] ?? second)) * 1_000);
  const spanMs = pausesMs.reduce((sum, pauseMs) => sum + pauseMs, 0);
  const isLong = seconds.length >= minSeconds && spanMs >= minSpanMs;
  const isShownInFlood = isFlooded && seconds.length >= minSecondsInFlood;
  if (!isLong && !isShownInFlood) return null;

  // The longest pause is ignored, because it may separate two incidents that are both over.
  const longestFirst = pausesMs.slice(-recentPauseCount).sort((a, b) => b - a);
  const pauseMs = longestFirst[1] ?? 0;
  const silenceMs = now - (lines.at(-1)?.at ?? 0);
  return silenceMs <= pauseMs + overdueMs ? { lines, pauseMs, isLong } : null;
}

export type MemberRecurrence = Recurrence & Pick<RecurringLogLine, 'system' | 'member'>;

/** Returns the reasons for the lines that affect the verdict. Several members may log the same obstacle. */
export function recurringLineReasons(
  lines: readonly MemberRecurrence[],
  rulesOf: (system: SystemName) => LogRules | undefined,
  snapshot: Snapshot,
  now: number,
): readonly Finding[] {
  const verdictLines = lines.filter(({ affectsVerdict }) => affectsVerdict);
  const reasons = verdictLines.map(({ system, member, line, count, since, obstacleOf = null }) => {
    const { obstacle, recurringCauses = [] } = rulesOf(system) ?? {};
    const blocked = obstacle && findMemberByAddress<ProbedMember<unknown>>(snapshot[obstacle.system] ?? [], obstacleOf);
    const logged = `${member} has logged this ${count} times in ${formatDuration(now - since)}: ${line}`;
    if (blocked) return createObstacle(obstacle.system, blocked.name, `${obstacle.text}; ${logged}`, obstacle.fix);

    const fix = findCrashCause([line], recurringCauses)?.fix;
    return createReason(`${system}.recurring-error`, 'degraded', member, logged, fix);
  });

  const distinct = new Map<string, Finding>();
  for (const reason of reasons) {
    const key = reason.code.endsWith('.failover-obstacle') ? `${reason.code} ${reason.member}` : reason.text;
    if (!distinct.has(key)) distinct.set(key, reason);
  }
  return [...distinct.values()];
}
