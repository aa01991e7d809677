/** Interprets the arguments of `profile`. */

import { selectProjectName } from '../../actions/project/intended-project.ts';
import type { ProfileRequest } from '../../actions/project/profile/selection.ts';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { requireProfile } from '../../platform/compose/active-profile.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import { listComposeProfiles } from '../../platform/compose/compose-file.ts';
import { findComposeProject } from '../../platform/compose/project/find.ts';
import { selectProject } from '../../platform/compose/project/select.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { conflictingFlagsError } from '../flags.ts';
import { listForSelection } from '../target/engine-stacks.ts';
import { includedProfiles } from './arguments.ts';

/** @throws StackError `usage` */
export function parseProfileRequest(
  { flags, args }: CommandDependencies,
  { file, isShipped }: ComposeProject,
): ProfileRequest {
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
  if (isShipped && name === undefined)
    throw conflictingFlagsError('the included stack runs one profile at a time; switch with `paws-top profile NAME`');
  return name ?? { add, remove };
}

/**
 * Returns the context with `--project` set to this folder's Compose project, after the same checks as `up .`. The
 * context is returned unchanged if that project lacks the named profile, or if it is down while the included stack
 * exists and has that profile. @throws StackError
 */
export async function preferFolderProject(context: CommandDependencies): Promise<CommandDependencies> {
  const { flags, args, env } = context;
  if (flags.project !== undefined || flags.composeFile !== undefined || env.PAWS_PROJECT) return context;

  const folder = process.cwd();
  const all = await listForSelection(context);
  const found = await selectProject({ project: null, folder, containers: all, env });
  if (found === null) return context;

  const isDown = found.start?.state !== 'running';
  const prefersIncludedStack =
    isDown && args.some((name) => includedProfiles.includes(name)) && all.some(({ origin }) => origin.isShipped);
  const folderProject = await findComposeProject({ project: found.name, folder, containers: all, env }).catch(
    fallbackOnStackError(null),
  );
  const isDefinedHere =
    folderProject === null || args.every((name) => listComposeProfiles(folderProject.file).includes(name));
  if (prefersIncludedStack || !isDefinedHere) return context;

  const project = await selectProjectName('up', { project: null, composeFile: null, folder, env }, all);
  return { ...context, flags: { ...flags, project } };
}
