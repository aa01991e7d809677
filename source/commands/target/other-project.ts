import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { warnOnce } from '../../base/warnings.ts';
import { findComposeFiles } from '../../platform/compose/compose-files.ts';
import { findFolderProject, findIntendedProject, findOwnProject } from '../../systems/find/intended-project.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { listForSelection } from './engine-stacks.ts';

/** Another stack may stand in for a folder's project that is down. */
export async function warnIfOtherProject(
  options: Pick<CommandDependencies, 'flags' | 'env'>,
  project: string,
): Promise<void> {
  const { flags, env } = options;
  const isNamed = flags.project !== undefined || flags.composeFile !== undefined || env.PAWS_PROJECT === project;
  const files = isNamed ? null : await findComposeFiles(process.cwd(), env).catch(fallbackOnStackError(null));
  if (files === null) return;

  const all = await listForSelection(options).catch(fallbackOnStackError([]));
  // Servers that are given by address have no containers.
  const isEngine = all.some(({ origin }) => !origin.isNamespaced);
  if (!isEngine || (await findOwnProject(all, env)) === project) return;
  const isIncluded = all.some(({ container, origin }) => container.project === project && origin.isShipped);
  if (!isIncluded && (await findIntendedProject(all, env)) === project) return;

  const hint = 'if you meant that one, start it and name it with --project';
  warnOnce(sanitizeLine(`"${project}" is not the project of this folder (${files.path}); ${hint}`));
}

/** For a command that writes without asking, the largest stack is no substitute for the folder's. @throws StackError */
export async function requireIntendedProject(options: Pick<CommandDependencies, 'flags' | 'env'>): Promise<void> {
  const { flags, env } = options;
  if (flags.project !== undefined) return;

  const all = await listForSelection(options);
  const isEngine = all.some(({ origin }) => !origin.isNamespaced);
  if (!isEngine || (await findOwnProject(all, env)) !== null) return;

  const hint = "start it, give the database's address, or name a stack with --project";
  throw new StackError('usage.missing-argument', `cannot choose a database: this folder has no running stack; ${hint}`);
}

/** An invalid project file or a missing engine is no error here, because neither may prevent an undo. */
export async function findProjectOfFolder(options: Pick<CommandDependencies, 'flags' | 'env'>): Promise<string | null> {
  const all = await listForSelection(options).catch(fallbackOnStackError([]));
  return findFolderProject(all, options.env).catch(fallbackOnStackError(null));
}
