import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { containerOf, ensureStack, eventually } from '../helpers/stack.ts';
import { isHealthy, type StackWatcher, watchStack } from './watch-stack.ts';

let watcher: StackWatcher;

beforeAll(async () => {
  await ensureStack();
  watcher = watchStack();
});
afterAll(() => watcher?.stop());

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

const mastersOnceHealthy = async () => {
  const { redis, sentinel } = await watcher.waitForReport(isHealthy);
  return { master: redis?.master, sentinelViews: sentinel?.members.map(({ masterSeen }) => masterSeen) };
};

test('a killed master comes back as a replica, never as a second master', async () => {
  const old = (await mastersOnceHealthy()).master ?? '';
  const container = await containerOf(old);
  await container.kill();
  const { redis } = await watcher
    .waitForReport((report) => (report.redis?.master ?? old) !== old)
    .finally(() => container.start());
  const roles = await rolesOf(old, (info) => info.includes('master_link_status:up'));
  expect(new Set(roles)).toEqual(new Set(['slave']));
  expect((await mastersOnceHealthy()).master).toBe(redis?.master);
});

test('a restarted Sentinel follows the current master', async () => {
  const { master } = await mastersOnceHealthy();
  await (await containerOf('sentinel1')).restart({ t: 2 });
  expect(await mastersOnceHealthy()).toEqual({ master, sentinelViews: [master, master, master] });
});
