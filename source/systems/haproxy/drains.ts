import { createHash } from 'node:crypto';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { MemberAccess } from '../../model/access.ts';
import { stackStateDir, writePrivateFile } from '../../platform/state-dir.ts';
import { systemErrorCodeOf } from '../clients/failures.ts';
import { adminStateOf, type HaproxyServer, type HaproxyStatus, isAdminStateHidden } from './stats.ts';

export type BackendServerName = { readonly backend: string; readonly server: string };

/** HAProxy's start time is computed from its uptime in whole seconds, so two results may differ by this much. */
const startToleranceMs = 3_000;

/**
 * Tracks the drains that paws-top has set on one HAProxy. A drained server that fails its check is reported as DOWN,
 * and no statistics field reveals the drain (src/stats-proxy.c). Each drain is therefore stored as an empty file, named
 * after the server and the start time of the HAProxy process, because a restart ends the drain.
 */
export function openDrainTracker({ member, endpoint }: MemberAccess, readStartTime: () => Promise<number>) {
  const proxy = member.container || `${endpoint?.host}:${endpoint?.port}`;
  // This cannot collide with a stack's directory, because no Compose project name begins with a dot.
  const folder = join(stackStateDir(process.env, '.haproxy-drains'), digestOf(proxy));
  const keyOf = ({ backend, server }: BackendServerName): string => digestOf(`${backend}/${server}`);

  const list = (): Promise<readonly string[]> =>
    readdir(folder).catch((error: unknown) => {
      if (['ENOENT', 'ENOTDIR', 'EACCES'].includes(systemErrorCodeOf(error))) return [];
      throw error;
    });

  const remove = (file: string): Promise<void> => rm(join(folder, file), { force: true });

  return {
    async add(name: BackendServerName): Promise<void> {
      const startedAt = await readStartTime();
      await writePrivateFile(join(folder, `${keyOf(name)}-${startedAt}`), '');
    },
    async delete(name: BackendServerName): Promise<void> {
      const files = await list();
      await Promise.all(files.filter((file) => file.startsWith(keyOf(name))).map(remove));
    },
    /** Sets `isDrained` on the servers that paws-top drained, and forgets the drains that HAProxy shows as ended. */
    async annotate(read: () => Promise<HaproxyStatus>): Promise<HaproxyStatus> {
      // List the files before reading the statistics, or a drain that starts in between would be forgotten as ended.
      const files = (await list()).filter((file) => /-\d+$/.test(file));
      const stats = await read();
      if (files.length === 0) return stats;

      const startedAt = await readStartTime();
      // A file is named `KEY-START`. One with another start time is from an earlier HAProxy process.
      const filesOfThisRun = files.filter((file) => {
        const [, recordedStart] = file.split('-');
        return Math.abs(Number(recordedStart) - startedAt) <= startToleranceMs;
      });
      const filesToKeep = new Set<string>();

      const mark = (backend: string, server: HaproxyServer): HaproxyServer => {
        const file = filesOfThisRun.find((name) => name.startsWith(keyOf({ backend, server: server.name })));
        if (file === undefined) return server;

        const mayBeDrained = isAdminStateHidden(server) || adminStateOf(server) === 'drain';
        if (!mayBeDrained) return server;
        filesToKeep.add(file);
        return { ...server, isDrained: true };
      };

      const routes = stats.routes.map((route) => ({
        ...route,
        servers: route.servers.map((server) => mark(route.name, server)),
      }));

      // A state directory that is read-only must not fail the poll.
      await Promise.allSettled(files.filter((file) => !filesToKeep.has(file)).map(remove));
      return { ...stats, routes };
    },
  };
}

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 16);
