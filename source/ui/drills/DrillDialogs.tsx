import { formatDuration, formatList } from '../../base/format.ts';
import { explainPredictions } from '../../drills/report/prediction-view.ts';
import { listUndoCommands } from '../../journal/journal-entry.ts';
import { formatPredictedRange } from '../../model/drills/format.ts';
import type { DrillPlan } from '../../systems/contract/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { titleSpans } from '../../text/spans.ts';
import { Dialog, Panel } from '../components/Dialog.tsx';
import { bullets, Line, TypedConfirmation } from '../components/Line.tsx';
import { Paragraphs } from '../components/Paragraphs.tsx';
import type { ScreenModel } from '../frame/screen.ts';
import type { LayerOfKind } from '../layers.ts';
import { describeFaults, describeHealing, describeToleranceDuringDrill, drillHeading } from './drill-text.ts';
import { drillRunStatus, formatDrillTargets } from './state-drills.ts';

type ConfirmProps = LayerOfKind<'confirm'> & { readonly apps: readonly string[] };

/** Shows a drill's faults and their targets, its predicted downtime, its healing, and the text to type. */
export function ConfirmDrillDialog({ plan, typed, error, top, apps }: ConfirmProps) {
  if (plan.missing.length > 0) {
    return (
      <Dialog title={drillHeading(plan)} top={top}>
        <Line>This drill cannot run now:</Line>
        <Paragraphs bullet={bullets.error}>{plan.missing}</Paragraphs>
      </Dialog>
    );
  }

  const { drill, confirm, commands = [] } = plan;
  const faults = [...describeFaults(plan), ...(plan.warnings ?? [])];
  if (error?.kind === 'moved')
    faults.unshift(
      `The target changed from ${error.from} to ${formatDrillTargets(plan)}, so the drill was not started.`,
    );
  if (drill.beyondTolerance && !drill.isHeldByUser) faults.push(beyondToleranceText);
  const notes = drill.isHeldByUser ? describeToleranceDuringDrill(plan).map((text) => `${text}.`) : [];
  notes.push(describeHealing(plan));
  if (apps.length > 0 && !drill.isHeldByUser)
    notes.push(`Health-checks ${formatList(apps)} ten times per second during the drill.`);

  const refusal = error?.kind === 'refused' ? error.text : null;
  const problem = error?.kind === 'wrong' ? `does not match "${confirm}"` : refusal;
  const purpose = drill.isHeldByUser ? 'hold the fault' : 'start the drill';
  const prompt = <TypedConfirmation expected={confirm} purpose={purpose} typed={typed} error={problem} />;
  return (
    <Dialog title={drillHeading(plan)} top={top} footer={prompt}>
      <Paragraphs bullet={bullets.warning}>{faults}</Paragraphs>
      <Paragraphs bullet={bullets.note}>{commands}</Paragraphs>
      <Paragraphs>{[...describePredictions(plan), ...notes]}</Paragraphs>
    </Dialog>
  );
}

const beyondToleranceText = 'This drill deliberately exceeds the fault tolerance of the stack.';

const describePredictions = ({ predictions }: DrillPlan): readonly string[] =>
  explainPredictions(predictions).map(({ system, prediction, why }) => {
    const downtime = prediction.maxMs === 0 ? 'none' : formatPredictedRange(prediction);
    return `Predicted ${systemTitle(system)} downtime: ${downtime} (${why}).`;
  });

type HealProps = LayerOfKind<'heal'> & Pick<ScreenModel, 'drills' | 'now'>;

export function HealDialog({ stage, message, top, drills, now }: HealProps) {
  const progress = drills?.progress ?? null;
  const running = progress !== null && progress.stage !== 'done' ? [`the running drill ${progress.plan.drill.id}`] : [];
  const unhealed = (drills?.journal ?? []).map((entry) => {
    const fault = `${entry.what} (${entry.drill}, ${formatDuration(now - entry.createdAt)} ago)`;
    return [fault, ...listUndoCommands(entry)].join(', by running ');
  });
  const faults = stage === 'confirming' ? [...running, ...unhealed] : [];
  const results = message.length === 0 ? 'No faults to heal.' : message;
  return (
    <Dialog title={titleSpans('Heal now', ...(faults.length === 0 ? [] : ['press Enter to undo:']))} top={top}>
      <Paragraphs bullet={bullets.warning}>{faults}</Paragraphs>
      {stage === 'confirming' && faults.length === 0 && <Line>No faults to heal. Press Enter to check again.</Line>}
      {stage === 'healing' && <Line>healing …</Line>}
      {stage === 'done' && <Paragraphs bullet={bullets.note}>{results}</Paragraphs>}
    </Dialog>
  );
}

/** `wait` says what the exit is waiting for, once the user has confirmed it. */
type LeaveProps = Pick<ScreenModel, 'drills' | 'actions'> & { readonly wait: string | false };

export function LeaveDialog({ drills, actions, wait }: LeaveProps) {
  const isDrill = drillRunStatus(drills?.progress ?? null) === 'running';
  const activityName = isDrill ? drills?.progress?.plan.drill.id : actions?.progress?.action.label;
  const prompt = isDrill
    ? 'Press q again to heal and quit, or Esc to go back.'
    : 'Press q again to stop the action at its next safe point (up to 15 s) and quit, or Esc to go back.';
  return (
    <Panel title={titleSpans(isDrill ? 'A drill is running' : 'An action is running', activityName ?? '')}>
      <Paragraphs>{wait || prompt}</Paragraphs>
    </Panel>
  );
}
