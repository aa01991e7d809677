import { Redis } from 'ioredis';
import { beforeAll, expect, test } from 'vitest';
import {
  containerOf,
  docker,
  ensureStack,
  eventually,
  injectFaultForTest,
  status,
  waitUntilHealthy,
} from '../helpers/stack.ts';

beforeAll(ensureStack);

/** Polls a Redis through its published port until `until` is met, and returns every role that it reported. */
async function rolesOf(service: string, until: (info: string) => boolean): Promise<string[]> {
  const { Config, NetworkSettings } = await (await containerOf(service)).inspect();
  const password = Config.Env.find((entry) => entry.startsWith('REDIS_PASSWORD='))?.split('=')[1] ?? '';
  const port = Number(NetworkSettings.Ports['6379/tcp']?.[0]?.HostPort);
  const options = { host: '127.0.0.1', port, password, lazyConnect: true, retryStrategy: () => null };
  const roles: string[] = [];
  await eventually(async () => {
    const client = new Redis({ ...options, connectTimeout: 500, maxRetriesPerRequest: 0 }).on('error', () => {});
    try {
      await client.connect();
      const info = await client.info('replication');
      roles.push(/role:(\w+)/.exec(info)?.[1] ?? info);
      return until(info) ? true : null;
    } finally {
      client.disconnect();
    }
  }, 30_000);
  return roles;
}

const currentMasters = async () => {
  const { redis, sentinel } = (await status()).report;
  return { master: redis?.master, sentinelViews: sentinel?.members.map(({ masterSeen }) => masterSeen) };
};

test('a killed master comes back as a replica, never as a second master', async () => {
  const { master: old } = await currentMasters();
  const undo = await injectFaultForTest('kill', old ?? '');
  const master = await eventually(async () => {
    const { master: now } = await currentMasters();
    return now && now !== old ? now : null;
  }, 20_000);
  await undo();
  const roles = await rolesOf(old ?? '', (info) => info.includes('master_link_status:up'));
  expect(new Set(roles)).toEqual(new Set(['slave']));
  await waitUntilHealthy();
  expect((await currentMasters()).master).toBe(master);
});

test('a restarted Sentinel follows the current master', async () => {
  const { master } = await currentMasters();
  await docker.getContainer((await containerOf('sentinel1')).id).restart({ t: 2 });
  await waitUntilHealthy();
  expect(await currentMasters()).toEqual({ master, sentinelViews: [master, master, master] });
});
