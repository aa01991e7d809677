/**
 * Remembers the nodes that were stopped for writes that their leader lacks, until the user has chosen. Their logs say so
 * too, but are removed with their containers. Their files would then pass for the newest data.
 */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreError } from '../../../base/debug.ts';
import type { ContainerKey } from '../../../platform/observations.ts';
import { stackStateDir, writePrivateFile } from '../../../platform/state-dir.ts';

const version = 1;

function findPath({ project, name }: ContainerKey): string {
  const stackDir = stackStateDir(process.env, encodeURIComponent(project ?? '.standalone'));
  return join(stackDir, 'conflicts', `${encodeURIComponent(name)}.json`);
}

/** A record that is damaged or of another version counts too, because to ignore it could lose data. */
export const hasSavedConflict = (container: ContainerKey): boolean => existsSync(findPath(container));

/** @throws StackError */
export const saveConflict = (container: ContainerKey, leader: string): Promise<void> =>
  writePrivateFile(findPath(container), `${JSON.stringify({ version, leader })}\n`);

/** A record that stays only makes the next start ask again. */
export const clearConflict = (container: ContainerKey): Promise<void> =>
  rm(findPath(container), { force: true }).catch(ignoreError('remove the record of a conflict', undefined));
