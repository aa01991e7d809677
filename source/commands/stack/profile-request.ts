/** Interprets the arguments of `profile`. */

import { StackError } from '../../base/errors.ts';
import { policyOf } from '../../changes/included/policy.ts';
import type { ProfileChoice } from '../../changes/profile/selection.ts';
import { requireProfile } from '../../platform/compose/active-profile.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import { listComposeProfiles } from '../../platform/compose/compose-file.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { conflictingFlagsError } from '../flags.ts';
import type { ProfileFlags } from './declaration.ts';

/** @throws StackError `usage` */
export function parseProfileRequest(
  { flags, args }: CommandDependencies<ProfileFlags>,
  project: ComposeProject,
): ProfileChoice {
  const { file } = project;
  const { add, remove } = flags;
  const [name] = args;
  const toggled = [...add, ...remove];
  if (name === undefined && toggled.length === 0)
    throw new StackError('usage.missing-argument', `profile requires a NAME: ${listComposeProfiles(file).join(', ')}`);
  if (name !== undefined && toggled.length > 0)
    throw conflictingFlagsError('give either a NAME, or --add and --remove');
  if (add.some((profile) => remove.includes(profile)))
    throw conflictingFlagsError('cannot add and remove the same profile');

  for (const profile of [...args, ...toggled]) requireProfile(file, profile);
  if (policyOf(project).hasOneProfile && name === undefined)
    throw conflictingFlagsError('the included stack runs one profile at a time; switch with `paws-top profile NAME`');
  return name ?? { add, remove };
}
