/** Looks into the storage of a server that is not running, for data that its start would ignore and then overwrite. */
import { posix } from 'node:path';
import { sanitizeLine } from '../../base/format.ts';
import { findSystemRules, readDataSetup } from '../../guard/directories.ts';
import { createRestartReader } from '../../guard/next-start.ts';
import type { Danger } from '../../model/guard.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import { findPlace, listMounts, listNextMounts } from '../../platform/compose/project/mounts.ts';
import type { FileEntry } from '../../platform/files.ts';
import type { Platform } from '../../platform/platform.ts';
import { createNextReader, predictStartup } from './next-container.ts';
import { isAlive } from './select.ts';
import type { PlannedChange } from './types.ts';

/** @throws StackError if the storage does not exist yet, or cannot be read */
export async function findIgnoredData(
  platform: Platform,
  service: ResolvedLaunchService,
  { container, kind, outcome }: Pick<PlannedChange, 'container' | 'kind' | 'outcome'>,
): Promise<Danger | null> {
  const { resolved, config, image, project, containers, declared } = service;
  const current = containers.find((details) => details.container.name === container);
  if (project.isShipped || outcome !== 'runs' || (current && isAlive(current.container))) return null;

  const reused = kind === 'replace' ? undefined : current;
  const startup = reused ?? predictStartup(service, current);
  const describe = findSystemRules(startup)?.describeIgnoredData;
  if (describe === undefined) return null;

  const inherited = current ? listMounts(current) : new Map();
  const mounts = listNextMounts(resolved, config, inherited, { imageVolumes: image?.volumes ?? null });
  const read = reused ? createRestartReader(platform, reused) : createNextReader(platform, service, mounts, current);
  const setup = await readDataSetup(startup, read);
  if (!setup?.isCertain || setup.directory === null) return null;
  const { directory } = setup;

  async function readEntries(names: readonly string[]): Promise<readonly (FileEntry | null)[]> {
    const files = await platform.openFiles?.();
    const paths = names.map((name) => posix.resolve(directory, name));
    if (files === undefined) return [];
    if (reused) return Promise.all(paths.map((path) => files.readEntry(reused.container.id, path)));
    const places = paths.map((path) => findPlace(path, mounts));
    return image !== null && places.every((place) => place !== null) ? files.readInStorage(image, places) : [];
  }

  const loss = await describe(setup, readEntries);
  return loss === null ? null : { harm: 'data-loss', text: sanitizeLine(`${declared.name} ${loss}`), hasFix: true };
}
