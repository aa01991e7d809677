/** Interprets the argument of `up` and `down`, and checks the flags that only Compose projects have. */

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { platformTraitsAt } from '../../platform/address.ts';
import { conflictingFlagsError, type Flags } from '../flags.ts';

export const includedProfiles = ['minimal', 'backend', 'full', 'proxy'];

/** A profile's name has no slash and no leading dot (compose-spec, 15-profiles.md). A word that could be both is a profile. */
function namesFolder(argument: string, { project, composeFile }: Flags): boolean {
  if (argument.startsWith('.') || argument.includes('/')) return true;
  const mayBeProfile = includedProfiles.includes(argument) || project !== undefined || composeFile !== undefined;
  return !mayBeProfile && existsSync(argument);
}

/** @throws StackError `usage` */
export function parseStackArgument(
  command: 'up' | 'down',
  argument: string | undefined,
  flags: Flags,
): Record<'folder' | 'profile', string | null> {
  const isFolder = argument !== undefined && namesFolder(argument, flags);
  if (command === 'down' && argument !== undefined && !isFolder)
    throw new StackError(
      'usage.unexpected-argument',
      `unexpected argument "${argument}": down takes only a folder, such as ./${argument}`,
    );
  if (isFolder && flags.composeFile !== undefined)
    throw conflictingFlagsError('give either a folder or --compose-file, not both');

  const needsCompose = isFolder || flags.dryRun || flags.build || flags.resetVariables || flags.service.length > 0;
  if (needsCompose && (flags.swarm || platformTraitsAt(flags.host).hasDeployer))
    throw conflictingFlagsError(
      'a folder, --dry-run, --build, --service and --reset-variables work only with Compose, not on Swarm or Kubernetes',
    );
  return isFolder ? { folder: resolve(argument), profile: null } : { folder: null, profile: argument ?? null };
}
