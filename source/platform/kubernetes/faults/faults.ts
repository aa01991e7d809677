import { StackError } from '../../../base/errors.ts';
import type { OrchestratorFault, OrchestratorUndo, PreparedOrchestratorFault } from '../../orchestrator.ts';
import { type Namespace, requireInstance } from '../namespace.ts';
import { removeHelperPod } from './helper-pods.ts';
import { preparePartition, undoPartition } from './partition.ts';
import { preparePromotion } from './promotion.ts';
import { prepareDrain, prepareRemoval, undoDrain } from './removal.ts';
import { prepareSignals, undoSignals } from './signals.ts';

export function prepareFault(namespace: Namespace, fault: OrchestratorFault): Promise<PreparedOrchestratorFault> {
  const { kind, containerId, maxMs } = fault;
  const instance = requireInstance(namespace, containerId);
  switch (kind) {
    case 'delete':
    case 'evict':
      return prepareRemoval(namespace, kind, instance);
    case 'drain':
      return prepareDrain(namespace, instance, fault);
    case 'kill':
    case 'pause':
      return prepareSignals(namespace, instance, kind === 'kill' ? 'KILL' : 'CONT', maxMs);
    case 'partition':
      return preparePartition(namespace, instance, fault);
    case 'promote':
      return preparePromotion(namespace, instance);
    default:
      throw new StackError('precondition.unsupported', `the fault "${kind}" is not available on Kubernetes`);
  }
}

export async function undoFault(namespace: Namespace, step: OrchestratorUndo): Promise<string | null> {
  switch (step.action) {
    case 'signal':
      return undoSignals(namespace, step);
    case 'partition':
      return undoPartition(namespace, step);
    case 'drain':
      return undoDrain(namespace, step);
    case 'remove-helper':
      return (await removeHelperPod(namespace, step.helper ?? '')) ? (step.done ?? null) : null;
    default:
      throw new StackError(
        'precondition.unknown-undo',
        `unknown undo step "${step.action}"; run heal with a newer paws-top`,
      );
  }
}
