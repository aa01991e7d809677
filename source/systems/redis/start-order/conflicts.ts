/**
 * Records a *conflict*: a node was stopped because it has writes that its leader lacks, and the user has not yet chosen
 * between them. Without a record, those writes could pass for the ones that a failover has given up.
 */
import { existsSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import type { ContainerKey } from '../../../platform/observations.ts';
import { stackStateDir, writePrivateFile } from '../../../platform/state-dir.ts';

const version = 1;

function findPath({ project, name }: ContainerKey): string {
  const stackDir = stackStateDir(process.env, encodeURIComponent(project ?? '.standalone'));
  return join(stackDir, 'conflicts', `${encodeURIComponent(name)}.json`);
}

/**
 * Returns when the conflict was recorded, in epoch ms; null if there is none. A record that is damaged or of another
 * version counts too, because to ignore it could lose data.
 * @throws StackError `precondition` if conflicts have been recorded, but cannot be read
 */
export function findConflictTime(container: ContainerKey): number | null {
  const path = findPath(container);
  const folder = dirname(path);
  if (!existsSync(folder)) return null;
  try {
    return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? null;
  } catch (cause) {
    const message = `cannot read ${folder}, which says whether ${container.name} has writes that its master lacks; give your user access to it`;
    throw new StackError('precondition.state-dir-unwritable', message, { cause });
  }
}

/** @throws StackError */
export const saveConflict = (container: ContainerKey, leader: string): Promise<void> =>
  writePrivateFile(findPath(container), `${JSON.stringify({ version, leader })}\n`);

/** A failure is ignored, because a leftover record only makes the next start ask again. */
export const clearConflict = (container: ContainerKey): Promise<void> =>
  rm(findPath(container), { force: true }).catch(ignoreError('remove the record of a conflict', undefined));
