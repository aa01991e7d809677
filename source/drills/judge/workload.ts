/** The rules for `--workload`. Its exit code counts only if it was running and connected during the fault. */

import { describeExit } from '../../application/app-result.ts';
import type { WorkloadResult } from '../../model/drills/app.ts';
import type { DrillReason } from '../../model/drills/report.ts';
import { attachedText } from './attached.ts';
import type { DrillEvidence } from './evidence.ts';

type WorkloadJudgement = Readonly<{
  failures: readonly DrillReason[];
  doubts: readonly DrillReason[];
  result: WorkloadResult | null;
}>;

/** The exit codes of a workload that paws-top stopped: null for a signal, or a shell's 128 + SIGINT or SIGKILL. */
const stoppedExitCodes: readonly (number | null)[] = [null, 130, 137];

const attachedDoubt: DrillReason = { code: 'drill.app-unproven', text: `The workload ${attachedText}` };

function findDoubt(workload: WorkloadResult): DrillReason | null {
  if (workload.ending === 'before-fault') {
    const hint = workload.connected
      ? 'make it run for longer than the drill'
      : 'it was not seen to connect to the stack, so check its output and the address that it uses';
    const text = `The workload ${describeExit(workload)} before the fault; ${hint}`;
    return { code: 'drill.workload-ended-early', text };
  }
  if (!workload.connected) {
    const text = 'The workload was not seen to connect to the stack; check the address that it uses';
    return { code: 'drill.workload-not-connected', text };
  }
  if (workload.ending !== 'unfinished') return null;

  const text = 'The workload was stopped before it ended; if it never ends, use --stop-workload';
  return { code: 'drill.workload-unfinished', text };
}

/**
 * A *doubt* makes the drill inconclusive. `wasChangedByRelay` is one, because a relay that is attached to the client
 * changes how it meets the fault. `wasUndoDelayed` turns a failure into one, because the fault lasted longer than
 * planned.
 */
export function judgeWorkload(
  workload: WorkloadResult | undefined,
  { wasChangedByRelay, wasUndoDelayed }: Pick<DrillEvidence, 'wasChangedByRelay' | 'wasUndoDelayed'> = {},
): WorkloadJudgement {
  if (workload === undefined) return { failures: [], doubts: [], result: null };
  const doubt = findDoubt(workload) ?? (wasChangedByRelay ? attachedDoubt : null);
  if (doubt !== null) return { failures: [], doubts: [doubt], result: { ...workload, code: doubt.code } };

  const { exitCode, ending } = workload;
  const hasPassed = exitCode === 0 || (ending === 'stopped' && stoppedExitCodes.includes(exitCode));
  if (hasPassed) return { failures: [], doubts: [], result: workload };
  const text = `The workload ${describeExit(workload)}`;
  if (wasUndoDelayed) {
    const excuse = { code: 'drill.app-inconclusive', text };
    return { failures: [], doubts: [excuse], result: { ...workload, code: excuse.code } };
  }
  const failure = { code: 'drill.workload-failed', text };
  return { failures: [failure], doubts: [], result: { ...workload, code: failure.code } };
}
