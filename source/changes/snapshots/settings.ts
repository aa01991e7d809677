/** Reads what the project file adds to snapshots, and what it takes out of them. */
import { realpath } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { ignoreError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { isSamePath } from '../../platform/host-paths.ts';
import { findRemoteName } from '../../platform/platform.ts';
import { isWithinFolder } from '../../platform/storage.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { projectFileName, readProjectFileIn } from '../../systems/find/project-config.ts';
import type { ProjectServices, Service } from './services.ts';
import type { Source } from './store.ts';

export type Settings = {
  readonly included: readonly Source[];
  /** The entries of `exclude`, each with what it would mean as a path. */
  readonly excluded: readonly { readonly name: string; readonly path: string }[];
};

export const nameSetting = (list: 'include' | 'exclude'): string => `snapshots.${list} in ${projectFileName}`;

/** SQLite keeps committed writes in these files, beside the database (sqlite.org/tempfiles.html). */
const companionSuffixes = ['-wal', '-shm', '-journal'];

const toRealPath = (path: string): Promise<string> => realpath(path).catch(ignoreError('resolve a path', path));

/** Lists the host paths that a service can write to, with their paths in its container. */
const listBinds = ({ mounts }: Service) =>
  [...mounts].filter(([, { type }]) => type === 'bind').map(([target, { source }]) => ({ target, source }));

/** @throws StackError `usage` unless the path may be saved, and overwritten by a restore */
async function toSource(
  { platform }: ActionDependencies,
  { services }: ProjectServices,
  { folder, entry }: { readonly folder: string; readonly entry: string },
): Promise<Source> {
  const refuse = (why: string): never => {
    throw new StackError('usage.invalid-value', sanitizeLine(`${nameSetting('include')} has "${entry}", ${why}`));
  };
  const name = resolve(folder, entry);
  const [path, top] = await Promise.all([toRealPath(name), toRealPath(folder)]);
  if (isWithinFolder(top, path)) refuse("which has the project's own files; list the folders with data instead");

  const writers: string[] = [];
  let isMounted = false;
  for (const service of services) {
    for (const { target, source } of listBinds(service)) {
      const mounted = await toRealPath(source);
      isMounted ||= isWithinFolder(path, mounted);
      if (isWithinFolder(path, mounted) || isWithinFolder(mounted, path)) writers.push(service.name);
      if (mounted !== path || service.details === null) continue;
      if (await (await platform.openFiles?.())?.readEntry(service.details.container.id, `${target}-wal`))
        refuse(`whose newest data is in ${target}-wal of ${service.name}; mount and list its folder instead`);
    }
  }
  // The file may come from anyone, and a restore writes as root.
  if (!isMounted && !(isWithinFolder(path, top) && findRemoteName(platform) === null))
    refuse("which no service can write to, and which is not in the project's folder on the engine's machine");

  const only = ['', ...companionSuffixes].map((suffix) => `${basename(path)}${suffix}`);
  return { name, folder: dirname(path), only, services: [...new Set(writers)] };
}

/** @throws StackError `usage` */
export async function readSettings(dependencies: ActionDependencies, project: ProjectServices): Promise<Settings> {
  const folder = project.origin?.folder ?? process.cwd();
  const { include = [], exclude = [] } =
    (await readProjectFileIn(folder, dependencies.env, 'snapshots'))?.snapshots ?? {};
  const included = await Promise.all(include.map((entry) => toSource(dependencies, project, { folder, entry })));
  const excluded = exclude.map((name) => ({ name, path: resolve(folder, name) }));
  // A name without a slash may be a service's.
  const inner = excluded.find(
    ({ name, path }) => name.includes('/') && included.some((source) => isWithinFolder(path, source.name)),
  );
  if (inner === undefined) return { included, excluded };
  const problem = `${nameSetting('exclude')} has "${inner.name}", but an included folder is saved whole`;
  throw new StackError('usage.invalid-value', sanitizeLine(`${problem}; include only its other parts`));
}

/** Returns the entries of `exclude` that name one of these services, volumes or host paths. */
export const findExclusions = ({ excluded }: Settings, names: readonly string[]): Settings['excluded'] =>
  excluded.filter((entry) =>
    names.some((name) => name === entry.name || (name.startsWith('/') && isSamePath(name, entry.path))),
  );
