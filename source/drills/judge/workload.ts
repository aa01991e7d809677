/** The rules for `--workload`. Its exit code counts only if it was running and connected during the fault. */

import { describeExit } from '../../application/app-result.ts';
import type { WorkloadResult } from '../../model/drills/app.ts';
import { attachedTexts } from './attached.ts';
import { type DrillEvidence, workloadSubject } from './evidence.ts';
import { type Doubt, emptyJudgement, type Judgement } from './judgement.ts';

type WorkloadJudgement = Judgement & { readonly result: WorkloadResult | null };

/** The exit codes of a workload that paws-top stopped: null for a signal, or a shell's 128 + SIGINT or SIGKILL. */
const stoppedExitCodes: readonly (number | null)[] = [null, 130, 137];

const attachedDoubt: Doubt = {
  code: 'drill.app-unproven',
  problem: `${workloadSubject} ${attachedTexts.problem}`,
  remedy: attachedTexts.remedy,
};

function findDoubt(workload: WorkloadResult): Doubt | null {
  if (workload.ending === 'before-fault') {
    const remedy = workload.connected
      ? 'make it run for longer than the drill'
      : 'it was not seen to connect to the stack, so check its output and the address that it uses';
    const problem = `The workload ${describeExit(workload)} before the fault`;
    return { code: 'drill.workload-ended-early', problem, remedy };
  }
  if (!workload.connected) {
    const problem = 'The workload was not seen to connect to the stack';
    return { code: 'drill.workload-not-connected', problem, remedy: 'check the address that it uses' };
  }
  if (workload.ending !== 'unfinished') return null;

  const problem = 'The workload was stopped before it ended';
  return { code: 'drill.workload-unfinished', problem, remedy: 'if it never ends, use --stop-workload' };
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
  if (workload === undefined) return { ...emptyJudgement, result: null };
  const doubt = findDoubt(workload) ?? (wasChangedByRelay ? attachedDoubt : null);
  if (doubt !== null) return { ...emptyJudgement, doubts: [doubt], result: { ...workload, code: doubt.code } };

  const { exitCode, ending } = workload;
  const hasPassed = exitCode === 0 || (ending === 'stopped' && stoppedExitCodes.includes(exitCode));
  if (hasPassed) return { ...emptyJudgement, proved: ['The workload ran through the fault'], result: workload };
  const text = `The workload ${describeExit(workload)}`;
  if (wasUndoDelayed) {
    const excuse = { code: 'drill.app-inconclusive', problem: text, remedy: 'repeat the drill with an undo on time' };
    return { ...emptyJudgement, doubts: [excuse], result: { ...workload, code: excuse.code } };
  }
  const failure = { code: 'drill.workload-failed', text };
  return { ...emptyJudgement, failures: [failure], result: { ...workload, code: failure.code } };
}
