/** Finds the warnings and errors that a member keeps logging, and turns them into findings. */

import { clip, formatDuration, sanitizeLine } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import type { SystemName } from '../../base/topology.ts';
import { parseLogLevel } from '../../logs/entry/levels.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { RecurringLogLine } from '../../model/evidence.ts';
import type { Finding } from '../../model/finding.ts';
import { createObstacle, createReason } from '../../model/member-reasons.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { TimedLine } from '../../platform/log-lines.ts';
import { findCrashCause } from '../../systems/advice/restart-causes.ts';
import type { LogRules } from '../../systems/contract/diagnosis/inspection.ts';
import { summarizeLogLine, toLineTemplate } from '../classify/log-entries.ts';
import { measureRun } from '../classify/recurrence.ts';
import { maxKeptLines } from '../observe/log-tail.ts';

type Recurrence = Omit<RecurringLogLine, 'system' | 'member'> & {
  /** The name of the member for which the line shows a failover obstacle. */
  readonly obstacleOf?: string;
};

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
/** A line has stopped recurring once it is overdue by more than this. */
const overdueMs = 2_000;

/** Finds the warnings and errors that are still recurring at `now`: those for the verdict first, then the most frequent. */
export function findRecurrences(
  lines: readonly TimedLine[],
  rules: readonly LogRules[],
  env: ContainerDetails['env'],
  now: number,
): readonly Recurrence[] {
  // Each system has patterns for lines that count despite a low level (`alsoProblems`), that never count (`noise`),
  // that concern the cluster's own workings, such as replication (`machinery`), and that show a client's work being
  // discarded (`lostWork`).
  const matches = (rule: 'alsoProblems' | 'noise' | 'machinery' | 'lostWork', text: string): boolean =>
    rules.some((logRules) => logRules[rule]?.test(text));
  const isProblem = (text: string): boolean =>
    ['warning', 'error', 'fatal'].includes(parseLogLevel(text) ?? '') || matches('alsoProblems', text);
  const removeClutter = (text: string): string =>
    rules.reduce((rest, { clutter }) => (clutter ? rest.replace(clutter, '') : rest), text);
  const problems = lines
    .filter(({ text }) => isProblem(text) && !matches('noise', text))
    .map((line) => ({ ...line, text: removeClutter(line.text) }));

  const redact = createLogRedactor(env);
  // Some lines show that another member could not take over in a failover. The pattern captures its name.
  const findBlockedMember = (text: string) =>
    rules.map(({ obstacle }) => obstacle?.pattern.exec(text)?.[1]).find(Boolean);
  const groups = Map.groupBy(problems, ({ text }) => `${findBlockedMember(text)} ${toLineTemplate(text)}`);

  const recurrences: Recurrence[] = [];
  for (const group of groups.values()) {
    const run = findOngoingRun(group, now, lines.length >= maxKeptLines);
    const first = run?.lines[0];
    const last = run?.lines.at(-1);
    if (run === null || first === undefined || last === undefined) continue;

    const isSteady = run.isLong && run.pauseMs <= maxVerdictPauseMs;
    const obstacleOf = isSteady ? findBlockedMember(last.text) : undefined;
    const isHarmful = matches('machinery', last.text) || matches('lostWork', last.text);
    const affectsVerdict = obstacleOf !== undefined || (isSteady && isHarmful);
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

/**
 * Returns the latest unbroken run of occurrences and its usual pause; null if it is too short or has stopped. A run
 * that is not `isLong` is returned only if the log `isFlooded`, that is, it has at least as many lines as are kept.
 */
function findOngoingRun(group: readonly TimedLine[], now: number, isFlooded: boolean) {
  const times = group.map(({ at }) => at - (at % 1_000));
  const { firstAt, lastAt, seconds, usualPauseMs } = measureRun(times, maxPauseMs);
  const isLong = seconds >= minSeconds && lastAt - firstAt >= minSpanMs;
  const isShownInFlood = isFlooded && seconds >= minSecondsInFlood;
  if (!isLong && !isShownInFlood) return null;

  const lines = group.filter(({ at }) => at >= firstAt);
  const silenceMs = now - (lines.at(-1)?.at ?? 0);
  return silenceMs <= usualPauseMs + overdueMs ? { lines, pauseMs: usualPauseMs, isLong } : null;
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
