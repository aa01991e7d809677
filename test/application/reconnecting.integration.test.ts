import { spawn } from 'node:child_process';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { addRemediesToReport } from '../../source/application/remedies.ts';
import { addStrandedClientsToReport } from '../../source/application/stranded.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { AppDrillResult } from '../../source/model/drills/report.ts';
import type { StackState } from '../../source/model/view.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { patroniLeaderKill } from '../helpers/drill-reports.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../helpers/postgres-server.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
import { accessTo } from '../systems/fake-server.ts';

const snapshot = healthySnapshot();
const engine = { local: true, list: async () => [] } as unknown as Platform;
let former: PostgresServer;
let access: readonly MemberAccess[];

beforeAll(async () => {
  former = await startPostgres({ settings: ['default_transaction_read_only=on'] });
  const member = { name: 'patroni2', system: 'patroni', container: 'patroni2', aliases: [] } as const;
  access = [accessTo(former.port, 'patroni', { member })];
}, 120_000);
afterAll(() => former.stop());

/**
 * Starts a server that writes through a pg.Pool, which disconnects on each error, and returns its client name. It writes
 * 40 times a second, because sampling sometimes misses a client that writes only ten times a second.
 */
function startClient(): string {
  const script = `const pool = new (require("pg").Pool)({ max: 4 });
    require("net").createServer().listen(0, "127.0.0.1");
    setInterval(() => pool.query("create table orders()").catch(() => {}), 25);`;
  const env = { PGHOST: '127.0.0.1', PGPORT: String(former.port), PGUSER: 'postgres', PGPASSWORD: postgresPassword };
  const child = spawn(process.execPath, ['-e', script], { env, stdio: 'ignore' });
  onTestFinished(() => void child.kill());
  return `node (pid ${child.pid})`;
}

test("a drill's report names a client that connects only briefly, with the advice for node-postgres", async () => {
  const client = startClient();
  // Sampling lasts a fixed time, which the client's start must not use up.
  await expect.poll(former.log).toContain('read-only transaction');
  const metrics = { requests: 9, failed: 9, slowestMs: 1, outageMs: null, backMs: null, ownMs: null };
  const app: AppDrillResult = { app: 'http://127.0.0.1/', ...metrics, why: 'status 500' };
  const systems = patroniLeaderKill.systems.map((result) => ({
    ...result,
    leaderBefore: 'patroni2',
    leaderAfter: 'patroni3',
  }));
  const dependencies = {
    platform: engine,
    discoverMembers: async () => access,
    connections: access,
    signal: new AbortController().signal,
    note() {},
  };
  const state = { snapshot } as StackState;
  const result = await addRemediesToReport(
    await addStrandedClientsToReport(
      { ...patroniLeaderKill, verdict: 'failed', systems, apps: [app] },
      state,
      dependencies,
    ),
  );
  expect(result.stranded).toMatchObject([{ client, member: 'patroni2' }]);
  expect(result.cures?.[0]?.text).toMatch(/^node-postgres /);
}, 60_000);
