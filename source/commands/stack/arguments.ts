/** Interprets the argument of `up` and `down`, and checks the flags that only Compose projects have. */

import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { platformTraitsAt } from '../../platform/address.ts';
import { conflictingFlagsError, type StartFlags } from '../flags.ts';
import type { UpFlags } from './declaration.ts';
import type { UpOptions } from './options.ts';

const includedProfiles = ['minimal', 'backend', 'full', 'proxy'];

/**
 * Whether the argument is a folder and not a profile. A profile's name has no slash and no leading dot (compose-spec,
 * 15-profiles.md). A word that could be both counts as a profile.
 */
function namesFolder(argument: string, { project, composeFile }: StartFlags): boolean {
  if (argument.startsWith('.') || argument.includes('/')) return true;
  const mayBeProfile = includedProfiles.includes(argument) || project !== undefined || composeFile !== undefined;
  return !mayBeProfile && existsSync(argument);
}

const findGiven = (options: Readonly<Record<string, boolean | undefined>>): string | undefined =>
  Object.keys(options).find((name) => options[name]);

/** Returns the first given flag that applies only to the user's own project, and not to the included stack. */
export const findOwnProjectFlag = (
  options: Pick<
    UpOptions,
    'noCache' | 'build' | 'pull' | 'renewAnonVolumes' | 'removeOrphans' | 'runJobs' | 'services' | 'watch'
  >,
): string | undefined =>
  findGiven({
    '--no-cache': options.noCache,
    '--build': options.build,
    '--pull': options.pull !== undefined,
    '--renew-anon-volumes': options.renewAnonVolumes,
    '--remove-orphans': options.removeOrphans,
    '--run-jobs': options.runJobs,
    '--watch': options.watch,
    '--service': Boolean(options.services?.length),
  });

/** @throws StackError `usage` */
export function parseStackArgument(
  command: 'up' | 'down',
  argument: string | undefined,
  flags: StartFlags & Partial<UpFlags>,
): Record<'folder' | 'profile', string | null> {
  const isFolder = argument !== undefined && namesFolder(argument, flags);
  if (command === 'down' && argument !== undefined && !isFolder)
    throw new StackError(
      'usage.unexpected-argument',
      `unexpected argument "${argument}": down takes only a folder, such as ./${argument}`,
    );
  if (isFolder && statSync(argument, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new StackError(
      'usage.no-compose-file',
      `${argument} is not a folder; to name a Compose file, use --compose-file`,
    );
  if (isFolder && flags.composeFile !== undefined)
    throw conflictingFlagsError('give either a folder or --compose-file, not both');

  const composeOnly =
    findGiven({
      'a folder': isFolder,
      '--dry-run': flags.dryRun,
      '--leader': flags.leader !== undefined,
      '--reset-files': flags.resetFiles,
      '--reset-variables': flags.resetVariables,
      '--vars-file': flags.varsFile.length > 0,
    }) ?? findOwnProjectFlag({ ...flags, noCache: flags.cache === false, services: flags.service ?? [] });
  if (composeOnly !== undefined && (flags.swarm || platformTraitsAt(flags.host).hasDeployer))
    throw conflictingFlagsError(`${composeOnly} works only with Compose, not on Swarm or Kubernetes`);
  return isFolder ? { folder: resolve(argument), profile: null } : { folder: null, profile: argument ?? null };
}
