/** Judges a change that another program may make at any later time, when the guard cannot be asked. Pure. */
import type { ContainerData } from '../model/guard.ts';
import { needsOwnDirectory, type Startup } from './directories.ts';

export type LaterChange = {
  readonly disruption: 'restart' | 'recreate';
  /** The server then starts with an image or with files that have yet to be edited, and may look for its data anywhere. */
  readonly followsEdit: boolean;
};

/**
 * Whether a restart or replacement, such as one by `docker compose watch`, could cost this server its data. It does not
 * matter whether the server is empty, stopped or replicated now, because that may differ by the time of the change.
 * `storage` is undefined if the server has no container yet.
 */
export function mayLoseDataLater(startup: Startup, storage: ContainerData | undefined, change: LaterChange): boolean {
  if (storage === undefined) return needsOwnDirectory(startup);

  const members = [...Object.values(storage.data), ...(storage.stores ?? []).filter((store) => store.isRecognised)];
  if (change.followsEdit) return members.length > 0 || needsOwnDirectory(startup);
  return members.some(({ fates }) => fates[change.disruption].outcome !== 'kept');
}
