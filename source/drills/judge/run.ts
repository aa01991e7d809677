/** Judges the run as a whole: whether it ended as planned, measured all that it was to measure, and healed the stack. */
import { type DrillEvidence, formatLedgerSubject, wasHealedExternally, workloadSubject } from './evidence.ts';
import { type Doubt, doubtIf, type Judgement } from './judgement.ts';
import { drillStoppedReason, notHealedReason } from './reasons.ts';

const runAgain = 'run the drill again';

/** Returns the doubt about a run that the user or an error ended. */
export function findEarlyEnd({ fault, error, stopped }: DrillEvidence): readonly Doubt[] {
  const stop = fault.kind === 'rehearsed' ? 'The rehearsal was stopped before it finished' : drillStoppedReason.text;
  return [
    ...(error === undefined ? [] : [{ code: error.code, problem: error.text, remedy: 'solve that, and run it again' }]),
    ...doubtIf(stopped, drillStoppedReason.code, stop, 'let it run to its end'),
  ];
}

function findUnmeasured(evidence: DrillEvidence): readonly Doubt[] {
  const { fault, planned, measurements, apps, workload, error } = evidence;
  if (measurements.length === 0 && fault.kind !== 'rehearsed') {
    const hasOwnReason = error !== undefined || (fault.kind === 'unobserved' && workload !== undefined);
    return doubtIf(!hasOwnReason, 'drill.nothing-measured', 'No system was measured', 'target a member of a database');
  }

  const measured = new Set([...measurements.map(formatLedgerSubject), ...apps.map(({ app }) => app)]);
  if (workload !== undefined) measured.add(workloadSubject);
  return planned
    .filter(({ subject }) => !measured.has(subject))
    .map(({ subject, obstacle }) => ({
      code: 'drill.not-measured',
      problem: `${subject} was not measured${obstacle === undefined ? '' : `: ${obstacle.text}`}`,
      remedy: obstacle === undefined ? runAgain : `solve that, or ${obstacle.alternative}`,
    }));
}

export function judgeRun(evidence: DrillEvidence): Judgement {
  const { fault, healed, isHealingUnknown = false, wasConnectionLost = false, wasUndoDelayed = false } = evidence;
  const hasChangedStack = fault.kind === 'injected' || fault.kind === 'imitated';
  const isHealingInDoubt = healed === undefined ? hasChangedStack : !healed && isHealingUnknown;
  return {
    proved: [],
    failures: healed === false && !isHealingUnknown ? [notHealedReason] : [],
    doubts: [
      ...findEarlyEnd(evidence),
      ...doubtIf(
        wasHealedExternally(evidence),
        'drill.healed-externally',
        'Another process undid the fault during the measurement',
        runAgain,
      ),
      ...findUnmeasured(evidence),
      ...doubtIf(
        wasConnectionLost,
        'drill.connection-lost',
        'The times are unreliable, because the connection to the platform or one of its nodes was lost during the drill',
        runAgain,
      ),
      ...doubtIf(
        wasUndoDelayed,
        'drill.undo-delayed',
        'The times are unreliable, because the fault could not be undone on time',
        runAgain,
      ),
      ...doubtIf(
        isHealingInDoubt,
        notHealedReason.code,
        'It could not be verified that the stack is healed',
        'run paws-top heal, and then paws-top status',
      ),
    ],
  };
}
