import { join } from 'node:path';
import { ignoreError } from '../../base/debug.ts';
import { numberOrNull, recordOrEmpty } from '../../base/fields.ts';
import type { Report } from '../../model/report.ts';
import { projectStateDir, readStoredJson, writePrivateFile } from '../../platform/state-dir.ts';

/** The last measured memory usage of each service on this machine, in bytes. */
export type SavedMemoryUsage = Readonly<Record<string, number>>;

const memoryFilePath = (env: NodeJS.ProcessEnv, project: string): string =>
  join(projectStateDir(env, project), 'memory.json');

/** Returns an empty record if nothing has been measured yet. */
export function readSavedMemoryUsage(env: NodeJS.ProcessEnv, project: string): SavedMemoryUsage {
  const saved = recordOrEmpty(readStoredJson(memoryFilePath(env, project)));
  const sizes = Object.entries(saved).map(([name, value]) => [name, numberOrNull(value)]);
  return Object.fromEntries(sizes.filter(([, bytes]) => bytes !== null));
}

/** Merges current memory usage into the saved values. Write errors are ignored: the values only feed estimates. */
export async function saveMemoryUsage(
  env: NodeJS.ProcessEnv,
  project: string,
  containers: Report['containers'],
): Promise<void> {
  const current: [string, number][] = [];
  for (const { service, state, memoryBytes } of containers) {
    if (service !== null && state === 'running' && memoryBytes !== null) current.push([service, memoryBytes]);
  }

  const saved = readSavedMemoryUsage(env, project);
  const merged = { ...saved, ...Object.fromEntries(current) };
  await writePrivateFile(memoryFilePath(env, project), `${JSON.stringify(merged, null, 2)}\n`).catch(
    ignoreError('save the profile settings'),
  );
}
