import { expect, onTestFinished, test, vi } from 'vitest';
import type { PostgresClient } from '../../../source/systems/postgres/client.ts';
import { accessTo, closedPort } from '../fake-server.ts';

const pool = { database: 'orders', user: 'app' };
const rowsByCommand: Readonly<Record<string, readonly object[]>> = {
  'show databases': [{ name: 'orders', pool_size: 20 }],
  'show users': [{ name: 'app', pool_size: '        1' }],
  'show pools': [{ ...pool, pool_mode: 'transaction', cl_active: 1, sv_active: 1 }],
  'show servers': [{ ...pool, ptr: 'a', remote_pid: 42, request_time: '2026-11-24 04:00:00 UTC' }],
  'show clients': [
    { ...pool, link: 'a', request_time: '2026-11-24 04:00:00 UTC' },
    { database: 'pgbouncer', request_time: '2026-11-24 04:00:10 UTC' },
  ],
};

/** Loads the module anew, because it keeps the client's functions from the time of its import. */
async function loadConsoleWithFakeClient() {
  vi.resetModules();
  onTestFinished(() => void vi.resetModules());
  const postgres = await import('../../../source/systems/postgres/client.ts');
  const client = { query: async (command: string) => rowsByCommand[command] ?? [], close() {} };
  vi.spyOn(postgres, 'openPostgresClient').mockReturnValue(client as unknown as PostgresClient);
  return import('../../../source/systems/pgbouncer/console.ts');
}

test("a pool that is full at its user's pool_size has holders before any client waits", async () => {
  const { readPgbouncerStatus } = await loadConsoleWithFakeClient();
  const { pools } = await readPgbouncerStatus(accessTo(await closedPort(), 'pgbouncer'));
  expect(pools).toMatchObject([{ waiting: 0, holders: [{ pid: 42, quietMs: 10_000 }] }]);
});
