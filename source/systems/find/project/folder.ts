import { basename } from 'node:path';
import { normalizeName } from '../../../platform/compose/compose.ts';
import type { ComposeFilePaths } from '../../../platform/compose/compose-files.ts';
import { findLastStartedIn } from '../../../platform/compose/project/last-start.ts';
import { recogniseComposeService } from '../recognise.ts';
import { loadDefinition } from './definition.ts';
import { isMemberRole } from './services.ts';

/** Returns the name that Compose would give the project of these files. A broken file may hide a database. */
export async function readFolderProject(
  files: ComposeFilePaths,
  env: NodeJS.ProcessEnv,
): Promise<{ readonly name: string; readonly mayHaveDatabase: boolean }> {
  const { project } = await loadDefinition(files, null, env).result;
  if (project !== null) {
    const roles = project.file.services.map((service) => recogniseComposeService(service));
    return { name: project.name, mayHaveDatabase: roles.some(isMemberRole) };
  }

  const name = findLastStartedIn(env, files.folder) ?? normalizeName(basename(files.folder));
  return { name, mayHaveDatabase: true };
}
