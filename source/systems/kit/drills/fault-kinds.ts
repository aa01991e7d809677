import type { ActionUndo } from '../types.ts';
import type { Fault, UndoStep } from './types.ts';

/** Whether the fault makes the member unavailable until it is undone. */
export const makesMemberUnavailable = ({ kind }: Fault): boolean =>
  ['kill', 'stop', 'restart', 'pause', 'partition', 'isolate', 'delete', 'evict', 'drain'].includes(kind);

/** Whether the fault shuts the member down gracefully and removes its pod. */
export const removesPod = ({ kind }: Fault): boolean => kind === 'delete' || kind === 'evict' || kind === 'drain';

/** Whether the fault degrades a member's network without disconnecting it. */
export const isNetworkDegradation = ({ kind }: Fault): boolean =>
  kind === 'delay' || kind === 'loss' || kind === 'rate';

/** Whether peers see timeouts rather than a closed connection. */
export const causesPeerTimeouts = ({ kind }: Fault): boolean =>
  kind === 'pause' || kind === 'partition' || kind === 'isolate';

/** Formats a fault for use in a sentence: `kill`, `partition from etcd and patroni`, `delay of 100 ms`. */
export function formatFault(fault: Fault): string {
  switch (fault.kind) {
    case 'partition':
      return fault.from === 'all' ? 'partition' : `partition from ${fault.from.join(' and ')}`;
    case 'delay':
      return `delay of ${fault.ms} ms`;
    case 'loss':
      return `loss of ${fault.percent} %`;
    case 'rate':
      return `rate of ${fault.kbit} kbit/s`;
    default:
      return fault.kind;
  }
}

/** Whether the undo step, such as `redis-settle`, is run by a system's own code rather than by the engine. */
export const isSystemUndoStep = (undo: UndoStep): undo is ActionUndo =>
  undo.op === 'system' || undo.op.endsWith('-settle');
