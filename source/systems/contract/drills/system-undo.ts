import type { ActionUndo, SystemUndo } from '../actions/types.ts';
import type { UndoStep } from './types.ts';

/** Whether the undo step is run by a system's own code rather than by the platform. */
export const isSystemUndoStep = (undo: UndoStep): undo is ActionUndo =>
  undo.op === 'system' || undo.op === 'redis-settle' || undo.op === 'patroni-settle';

/** Converts the journal's `patroni-settle` and `redis-settle` steps to the general form of a system's undo step. */
export function toSystemUndo(undo: ActionUndo): SystemUndo {
  if (undo.op === 'system') return undo;

  const step = { op: 'system', action: 'settle', name: undo.name } as const;
  if (undo.op === 'patroni-settle') return { ...step, system: 'patroni', data: undo.patch };

  const data = Object.fromEntries(undo.priorities.map(({ member, priority }) => [member, priority]));
  return { ...step, system: 'redis', data };
}
