/** Checks that a finished copy has each server's data, whatever the survey has concluded from settings and mounts. */
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { findPlace, formatPlace } from '../../platform/compose/project/mounts.ts';
import { isWithinFolder } from '../../platform/storage.ts';
import type { Draft } from './copy.ts';
import { isFile, isLink, type Listing, quoteBytes } from './mirror.ts';
import type { Server } from './servers.ts';
import type { Service } from './services.ts';
import { nameSetting } from './settings.ts';
import { isMemory, keyOf, newFolder, type Source, type Store } from './store.ts';
import type { Survey } from './survey.ts';

type Copied = readonly (readonly [Source, Listing])[];

/**
 * Docker Desktop may report a path for a folder of the host that the shell then finds empty (docker/for-win#4812). A server
 * may also have been given another directory in a file that paws-top does not read.
 */
async function findEmptyCopy({ platform }: Store, { name, details }: Service, server: Server, copied: Copied) {
  const [directory] = server.directories;
  const hasFiles = copied.some(([source, { entries }]) => isMemory(source) || entries.values().some(isFile));
  if (details === null || hasFiles) return null;
  const { id, state } = details.container;
  const { data } = server;
  // A member that has not named its directory may still be waiting for its data.
  const mayHaveNone = state !== 'running' || (data && (!data.isReported || data.isSavedPeriodically || data.isCache));
  const isEmpty = async () =>
    directory === undefined || (await platform.isFolderEmpty?.(id, directory).catch(fallbackOnStackError(false)));
  if (mayHaveNone && (await isEmpty())) return null;
  return `${formatFullList(copied.map(([source]) => source.name))} has none of the files of ${name}`;
}

/** PostgreSQL reaches its tablespaces, and a WAL directory elsewhere, through links. Only a running server names them. */
async function findLinkedData({ shell }: Store, { name, mounts }: Service, copied: Copied) {
  for (const [source, { entries }] of copied) {
    const links = [...entries].filter(([path, entry]) => isLink(entry) && /\/(pg_wal|pg_tblspc\/\d+)$/.test(path));
    if (links.length === 0) continue;
    const script = links.map(([path]) => `readlink ${quoteBytes(path)}`).join('\n');
    const { output } = await shell.run(`cd ${newFolder}/${keyOf(source)}\n${script}`);
    const isCopied = (target: string): boolean => {
      const place = findPlace(target, mounts);
      return copied.some(([other]) => {
        if ('container' in other) return place === null && isWithinFolder(target, other.path);
        return place !== null && isWithinFolder(formatPlace(place), 'volume' in other ? other.volume.name : other.name);
      });
    };
    const targets = Buffer.from(output, 'latin1').toString().split('\n');
    const missing = targets.find((target) => target.startsWith('/') && !isCopied(target));
    if (missing !== undefined) return `${name} keeps a part of its data in ${missing}`;
  }
  return null;
}

/** @throws StackError `precondition` if the draft lacks the data of a server that it is meant to have */
export async function assertHasServers(store: Store, draft: Draft, { services, servers }: Survey): Promise<void> {
  for (const service of services) {
    const server = servers.get(service.name);
    const copied = [...draft.listings].filter(([source]) => source.services.includes(service.name));
    if (server === undefined || !copied.some(([source]) => source.server?.service === service.name)) continue;
    const gap = (await findEmptyCopy(store, service, server, copied)) ?? (await findLinkedData(store, service, copied));
    if (gap === null) continue;
    const remedy = `give its data a volume, or list its folder under ${nameSetting('include')}`;
    throw new StackError('precondition.action-refused', sanitizeLine(`cannot save a snapshot: ${gap}; ${remedy}`));
  }
}
