/** Guards against a command acting on another stack than the one that the user's current folder suggests. */
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { warnOnce } from '../../base/warnings.ts';
import { findComposeFiles } from '../../platform/compose/compose-files.ts';
import { findFolderProject, findIntendedProject, findOwnProject } from '../../systems/find/intended-project.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { listForSelection } from './engine-stacks.ts';

/** Warns if `project` was selected automatically although this folder has a different Compose project. */
export async function warnIfOtherProject(
  options: Pick<CommandDependencies, 'flags' | 'env'>,
  project: string,
): Promise<void> {
  const { flags, env } = options;
  const isNamed = flags.project !== undefined || flags.composeFile !== undefined || env.PAWS_PROJECT === project;
  const files = isNamed ? null : await findComposeFiles(process.cwd(), env).catch(fallbackOnStackError(null));
  if (files === null) return;

  const all = await listForSelection(options).catch(fallbackOnStackError([]));
  // `isEngine` is false on Kubernetes and for servers given by address, which have no Compose project to compare.
  const isEngine = all.some(({ origin }) => !origin.isNamespaced);
  if (!isEngine || (await findOwnProject(all, env)) === project) return;
  // Accept the project that the user probably means, unless it is the included stack standing in for the folder's own.
  const isIncluded = all.some(({ container, origin }) => container.project === project && origin.isShipped);
  if (!isIncluded && (await findIntendedProject(all, env)) === project) return;

  const hint = 'if you meant that one, start it and name it with --project';
  warnOnce(sanitizeLine(`"${project}" is not the project of this folder (${files.path}); ${hint}`));
}

/** Refuses to fall back on the largest stack, for commands that write without asking. @throws StackError */
export async function requireIntendedProject(options: Pick<CommandDependencies, 'flags' | 'env'>): Promise<void> {
  const { flags, env } = options;
  if (flags.project !== undefined) return;

  const all = await listForSelection(options);
  const isEngine = all.some(({ origin }) => !origin.isNamespaced);
  if (!isEngine || (await findOwnProject(all, env)) !== null) return;

  const hint = "start it, give the database's address, or name a stack with --project";
  throw new StackError('usage.missing-argument', `cannot choose a database: this folder has no running stack; ${hint}`);
}

/** Returns this folder's project for `heal`; null if the project file is invalid or there is no engine. */
export async function findProjectOfFolder(options: Pick<CommandDependencies, 'flags' | 'env'>): Promise<string | null> {
  const all = await listForSelection(options).catch(fallbackOnStackError([]));
  return findFolderProject(all, options.env).catch(fallbackOnStackError(null));
}
