/** Notices when a step of a failover or recovery takes longer than the configuration allows. */

import { formatDuration } from '../../base/format.ts';
import type { SystemName } from '../../base/topology.ts';
import type { RecurringLogLine } from '../../model/evidence.ts';
import type { Finding } from '../../model/finding.ts';
import type { StackState } from '../../model/view.ts';
import type { SystemInspection } from '../../systems/contract/diagnosis/inspection.ts';

const keyOf = ({ code, member, cluster }: Finding): string => JSON.stringify([code, member, cluster]);

/** Remembers since when each finding has existed, and compares that with the deadline that its system gives it. */
export function createDeadlineTracker() {
  let firstSeenAt: ReadonlyMap<string, number> = new Map();
  return {
    /** Takes note of each polled state. */
    follow({ snapshot, report }: StackState): void {
      const keys = report.verdict.reasons.map(keyOf);
      firstSeenAt = new Map(keys.map((key) => [key, firstSeenAt.get(key) ?? snapshot.at]));
    },
    findOverdue(
      { snapshot, report }: StackState,
      inspections: ReadonlyMap<SystemName, SystemInspection>,
      logLines: readonly RecurringLogLine[],
    ): readonly Finding[] {
      const overdue: Finding[] = [];
      for (const [system, { steps }] of inspections) {
        for (const reason of report.verdict.reasons) {
          const step = steps?.(snapshot)[reason.code];
          const since = firstSeenAt.get(keyOf(reason)) ?? snapshot.at;
          if (step === undefined || snapshot.at - since <= step.deadlineMs) continue;

          const logged = logLines.findLast((line) => line.system === system);
          const explanation = logged ? `${logged.member} logs: ${logged.line}` : step.advice;
          const text = `${step.name} should have taken at most ${formatDuration(step.deadlineMs)}; ${explanation}`;
          overdue.push({ ...reason, text });
        }
      }
      return overdue;
    },
  };
}
