/** Notices when a Compose project's files change, without reading them again. */
import { lstatSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { logIgnoredError } from '../../../base/debug.ts';
import { fallbackOnStackError } from '../../../base/errors.ts';
import { isUnknownRecord } from '../../../base/fields.ts';
import { readText } from '../../../config/text-file.ts';
import { parseYamlMapping } from '../../../config/yaml.ts';
import { type ComposeFilePaths, listComposePaths, overrideFileNames } from '../compose-files.ts';

/** When each file last changed, in epoch ms; 0 if it does not exist. */
export type FileTimes = ReadonlyMap<string, number>;

const maxComposeFiles = 100;

/** Returns the later ctime of a link and its target. The mtime will not do, because moving or copying can preserve it. */
function readChangeTime(path: string): number {
  try {
    const stats = statSync(path, { throwIfNoEntry: false });
    return stats?.isFile() ? Math.max(stats.ctimeMs, lstatSync(path).ctimeMs) : 0;
  } catch (error) {
    logIgnoredError("read the time of a project's file", error);
    return 0;
  }
}

export const haveFilesChanged = (times: FileTimes): boolean =>
  [...times].some(([path, time]) => readChangeTime(path) !== time);

/** Also covers the files that the Compose files refer to, and default files such as `.env` that do not exist yet. */
export async function readFileTimes(files: ComposeFilePaths): Promise<FileTimes> {
  const optional = ['.env', ...overrideFileNames].map((name) => join(files.folder, name));
  const times = new Map([...optional, ...(files.envFiles ?? [])].map((path) => [path, readChangeTime(path)]));
  const mainPaths = listComposePaths(files);
  // The loop also visits the files that it adds.
  const composePaths = new Set(mainPaths);
  for (const path of composePaths) {
    times.set(path, readChangeTime(path));
    if (times.get(path) === 0 || composePaths.size > maxComposeFiles) continue;

    const { composeFiles, envFiles } = listReferences(await readText(path).catch(fallbackOnStackError('')));
    const folder = mainPaths.includes(path) ? files.folder : dirname(path);
    for (const name of composeFiles) composePaths.add(resolve(folder, name));
    for (const name of envFiles) times.set(resolve(folder, name), readChangeTime(resolve(folder, name)));
  }
  return times;
}

/** Lists the paths in `include`, `extends` and `env_file`. Variables and remote addresses are not resolved. */
function listReferences(text: string): Readonly<Record<'composeFiles' | 'envFiles', readonly string[]>> {
  const tree = /\b(include|extends|env_file)["']?\s*:/.test(text)
    ? parseYamlMapping(text, { maxAliasCount: 10_000 })
    : null;
  const services = Object.values(isUnknownRecord(tree?.services) ? tree.services : {}).filter(isUnknownRecord);
  const extended = services.map((service) => (isUnknownRecord(service.extends) ? service.extends.file : null));
  return {
    composeFiles: listPaths([tree?.include, extended]),
    envFiles: listPaths(services.map((service) => service.env_file)),
  };
}

/** Each of these keys takes a path, `{ path }`, or a list of either (compose-spec, 05-services.md and 14-include.md). */
function listPaths(values: readonly unknown[]): readonly string[] {
  const entries = values.flat();
  return entries
    .flatMap((entry) => (isUnknownRecord(entry) ? entry.path : entry))
    .filter((path) => typeof path === 'string');
}

/** Also works for a folder. A missing path counts as modified. */
export function isModifiedSince(path: string, since: number): boolean {
  const readFolderTime = () => statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? Number.POSITIVE_INFINITY;
  const changedAt = readChangeTime(path) || readFolderTime();
  return changedAt > since;
}
