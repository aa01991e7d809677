/** Combines all findings with the state of the engine's connection into the stack's verdict. */

import { formatDuration, sanitizeLine } from '../base/format.ts';
import { findWorstLevel, levelRanks } from '../base/levels.ts';
import { shell } from '../base/quoting.ts';
import type { FoundCause } from '../model/evidence.ts';
import type { Finding } from '../model/finding.ts';
import { adviceOf, hasTrait, idOf, withFix } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import { passwordNotFoundText } from '../model/presence.ts';
import type { Report } from '../model/report.ts';
import { namespaceOf, platformTitleOf, type Snapshot } from '../model/snapshot.ts';
import { systemNames } from '../systems/by-system.ts';
import { createStoppedReason, listProjectNotes } from './project-rules.ts';

/** While the engine is unreachable, readings older than this many poll intervals are stale. */
const staleAfterIntervals = 3;

/** Returns the overall verdict, worst reason first. An unreachable container engine counts as unknown, not as down. */
export function overallVerdict(snapshot: Snapshot, reasons: readonly Finding[]): Report['verdict'] {
  const hasTargets = hasMonitoredTargets(snapshot);
  const engine = engineReason(snapshot, hasTargets);
  if (engine !== null && (!hasTargets || isSnapshotStale(snapshot))) return { level: 'unknown', reasons: [engine] };
  const untrusted = (snapshot.untrustedFiles ?? []).map(createUntrustedReason);
  if (!hasTargets) return { level: 'unknown', reasons: untrusted.length > 0 ? untrusted : explainNoTargets(snapshot) };

  const allReasons = [...(engine === null ? [] : [engine]), ...untrusted, ...reasons];
  const causes = snapshot.evidence?.causes ?? [];
  const sorted = causes.reduce(addCause, sortReasons(acceptFindings(allReasons, snapshot)));
  return { level: findWorstLevel(sorted), reasons: sorted };
}

function explainNoTargets(snapshot: Snapshot): readonly Finding[] {
  if (snapshot.project !== undefined)
    return [createStoppedReason(snapshot), ...listProjectNotes({ ...snapshot, containers: [] })];

  const namespace = namespaceOf(snapshot);
  const where = namespace === null ? '' : ` in namespace ${namespace}`;
  const text = `nothing to watch: no container of a supported system was found${where}`;
  return [createReason('engine.nothing-to-watch', 'unknown', null, text)];
}

function createUntrustedReason(path: string): Finding {
  const text = sanitizeLine(`the members in ${path} are not checked, because the file is not trusted`);
  const advice = 'To watch only those members, name the file with --config. Or see what it would contact, and decide';
  const fix = `${advice}: ${shell`paws-top trust allow ${path}`}`;
  return createReason('engine.untrusted-file', 'unknown', null, text, fix);
}

/**
 * Inserts a cause that an inspection has found before the problems that it explains, and links them to it. The cause
 * takes the level of the worst of them, so the verdict's level stays the same.
 */
function addCause(sorted: readonly Finding[], found: FoundCause): readonly Finding[] {
  const effects = sorted.filter((finding) => isExplainedBy(finding, found));
  const [worst] = effects;
  if (worst === undefined) return sorted;

  const { explains: _, ...cause } = found;
  // The cause is a finding that the verdict already has, so it only adds its evidence and its fix.
  if (worst.code === cause.code) {
    const { evidence = [] } = cause;
    return sorted.map((finding) =>
      effects.includes(finding) ? withFix({ ...finding, evidence }, adviceOf(cause)) : finding,
    );
  }

  const linked = sorted.map((finding) => (effects.includes(finding) ? { ...finding, cause: idOf(cause) } : finding));
  const position = sorted.findIndex(({ level }) => level === worst.level);
  return linked.toSpliced(position, 0, { ...cause, level: worst.level });
}

function isExplainedBy(finding: Finding, { explains, system, cluster, member, members }: FoundCause): boolean {
  if (finding.level === 'ok' || finding.cause !== undefined || !explains.includes(finding.code)) return false;
  if (finding.cluster !== cluster) return false;

  // A cause in some members says nothing about their peers.
  const subjects = member === undefined ? members : [member];
  if (subjects === undefined || finding.member === undefined || finding.system !== system) return true;
  return subjects.includes(finding.member);
}

/** Turns the findings that the project file accepts into notes. Of the unknown ones, only a client's can be. */
export const acceptFindings = (findings: readonly Finding[], { accepted = [] }: Snapshot): readonly Finding[] =>
  findings.map((finding) =>
    (finding.level === 'degraded' || (finding.level === 'unknown' && hasTrait(finding, 'client-failure'))) &&
    accepted.includes(finding.code)
      ? { ...finding, level: 'ok', text: `accepted: ${finding.text}`, isAccepted: true }
      : finding,
  );

/** Whether there is anything to monitor. Members can exist without containers. */
export const hasMonitoredTargets = (snapshot: Snapshot): boolean =>
  snapshot.containers.some(({ isNotStarted }) => !isNotStarted) ||
  systemNames.some((system) => (snapshot[system]?.length ?? 0) > 0);

/** Whether the engine is unreachable and all readings are too old to describe the current state. */
export const isSnapshotStale = (snapshot: Snapshot): boolean =>
  snapshot.engine.state === 'reconnecting' &&
  snapshot.at - lastAnswerTime(snapshot) > staleAfterIntervals * snapshot.intervalMs;

function lastAnswerTime(snapshot: Snapshot): number {
  const answers = systemNames.flatMap((system) => (snapshot[system] ?? []).map((member) => member.reading.at ?? 0));
  return Math.max(0, ...answers);
}

function engineReason(snapshot: Snapshot, hasTargets: boolean): Finding | null {
  const { engine } = snapshot;
  const message = engine.problem === null ? null : sanitizeLine(engine.problem.message);
  if (engine.state === 'connected') {
    if (message === null) return null;
    if (engine.problem?.code === 'usage.ambiguous-stack')
      return createReason('engine.ambiguous-stack', 'unknown', null, message);
    if (engine.problem?.kind === 'usage') return createReason('engine.invalid-config', 'unknown', null, message);
    if (engine.problem?.code === 'precondition.tls-not-accepted')
      return createReason('engine.untrusted-certificate', 'unknown', null, message);
    return createReason('engine.discovery-failed', 'unknown', null, `cannot discover the stack's members: ${message}`);
  }
  if (engine.version === null && !hasTargets)
    return createReason('engine.unavailable', 'unknown', null, message ?? 'no container engine has answered yet');

  const state = engine.problem?.kind === 'not-permitted' ? 'has denied access' : 'has not answered';
  const stale = isSnapshotStale(snapshot) ? ', so the data is stale' : '';
  const text = `${platformTitleOf(engine)} ${state} for ${formatDuration(snapshot.at - engine.since)}${stale}`;
  return createReason('engine.disconnected', 'unknown', null, message === null ? text : `${text}: ${message}`);
}

const componentOrder: readonly Finding['system'][] = ['engine', ...systemNames, 'containers'];

/** That paws-top has no password says nothing about the stack, so other problems come first. */
const lacksOwnPassword = ({ text }: Finding): boolean => text.includes(passwordNotFoundText);

/** Removes duplicate reasons and sorts the rest by severity, worst first, then by system. */
function sortReasons(reasons: readonly Finding[]): readonly Finding[] {
  const firstByText = new Map<string, Finding>();
  for (const reason of reasons) if (!firstByText.has(reason.text)) firstByText.set(reason.text, reason);

  return [...firstByText.values()].sort(
    (a, b) =>
      levelRanks[b.level] - levelRanks[a.level] ||
      Number(lacksOwnPassword(a)) - Number(lacksOwnPassword(b)) ||
      componentOrder.indexOf(a.system) - componentOrder.indexOf(b.system),
  );
}
