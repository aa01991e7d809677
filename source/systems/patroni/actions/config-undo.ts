import type { MemberAccess } from '../../../engine/types.ts';
import { readSyncNodeCount, setSyncNodeCount, syncNodeCountSetting } from './sync.ts';

/** A journal undo step that restores the Patroni setting that a profile change modifies temporarily. */
export type PatroniConfigUndo = {
  readonly op: 'patroni-settle';
  readonly name: string;
  /** The previous value, as a body for PATCH /config; null if it was not set. */
  readonly patch: { readonly synchronous_node_count: number | null };
};

/** Creates an undo step from the current value. @throws StackError if no member answers */
export async function createPatroniConfigUndo(access: readonly MemberAccess[]): Promise<PatroniConfigUndo> {
  const patch = { synchronous_node_count: await readSyncNodeCount(access) };
  return { op: 'patroni-settle', name: syncNodeCountSetting, patch };
}

/**
 * Restores the setting after an interrupted profile change. Idempotent. Resolves with a message, or null if the value
 * already appeared to be correct. @throws StackError if no member answers
 */
export async function undoPatroniConfigChange(
  { patch }: PatroniConfigUndo,
  access: readonly MemberAccess[],
): Promise<string | null> {
  const wanted = patch.synchronous_node_count;
  const reported = await readSyncNodeCount(access);
  // Always write: a member reports the value from its last HA cycle, which may predate the change.
  await setSyncNodeCount(access, null, wanted);
  return reported === wanted ? null : `${syncNodeCountSetting} is ${wanted ?? 'unset'} again`;
}
