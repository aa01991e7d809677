import type { MembersBySystem, ReportsBySystem } from '../model/by-system.ts';
import { createReason } from '../model/member-reasons.ts';
import type { ClusterReport, Report } from '../model/report.ts';
import type { Snapshot } from '../model/snapshot.ts';
import type { StackState } from '../model/view.ts';
import { buildRecordBySystem } from '../systems/by-system.ts';

/**
 * Returns what to show in place of a state that could not be assessed: the previous one with its own time, in which
 * every verdict is unknown. It runs none of the code that has just failed.
 */
export function toUnassessedState(previous: StackState | null, errors: readonly string[], at: number): StackState {
  const { snapshot, report } = previous ?? createEmptyState(at);
  const reasons = errors.map((text) => createReason('engine.assessment-failed', 'unknown', null, text));
  const clusters = report.clusters?.map((cluster): ClusterReport => ({ ...cluster, verdict: 'unknown' }));
  const hosts = report.hosts?.map((host) => ({ ...host, mayLose: false }));
  return {
    snapshot: { ...snapshot, internalErrors: errors },
    report: {
      ...report,
      verdict: { level: 'unknown', reasons },
      ...(clusters && { clusters }),
      ...(hosts && { hosts }),
      ...buildRecordBySystem<ReportsBySystem>((name) =>
        report[name] ? { ...report[name], verdict: 'unknown' } : null,
      ),
    },
  };
}

function createEmptyState(at: number): StackState {
  const stack = { schema: 1, stack: '', profile: null, containers: [] } as const;
  const engine = { state: 'connected', version: null } as const;
  const snapshot: Snapshot = {
    ...stack,
    at,
    intervalMs: 1_000,
    engine: { ...engine, since: at, problem: null },
    ...buildRecordBySystem<MembersBySystem>(() => null),
  };
  const report: Report = {
    ...stack,
    at: new Date(at).toISOString(),
    engine,
    verdict: { level: 'unknown', reasons: [] },
    ...buildRecordBySystem<ReportsBySystem>(() => null),
  };
  return { snapshot, report };
}
