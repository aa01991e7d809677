import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { predictorsByProxy } from '../../source/drills/drill-support.ts';
import { openLedgerThroughProxy } from '../../source/ledger/ledgers.ts';
import { measuredSystems, proxyWriteSupportOf } from '../../source/ledger/measured-systems.ts';
import { tallyWrites } from '../../source/ledger/tally.ts';
import type { MemberAccess } from '../../source/model/access.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { systems } from '../../source/systems/systems.ts';
import { startPostgres } from '../drills/fake-postgres.ts';
import { planOf, stackStateOf } from '../drills/stack-state.ts';
import { turnstile } from '../drills/turnstile.ts';
import * as h from '../helpers/snapshots.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';
import { accessTo, startServer } from '../systems/fake-server.ts';

beforeAll(async () => {
  Object.assign(systems, { turnstile });
  predictorsByProxy.set('turnstile', await proxyWriteSupportOf('turnstile')?.predict?.());
  return () => {
    Reflect.deleteProperty(systems, 'turnstile');
    predictorsByProxy.delete('turnstile');
  };
});

const member = { name: 'turnstile1', container: 'paws-turnstile1-1', aliases: [] };
const stateWithProxy = () => stackStateOf({ ...h.healthySnapshot(), turnstile: [member] } as Snapshot);

test('a drill that measures a proxy’s backend also measures the proxy, with its added delay', () => {
  expect(measuredSystems()).toEqual(['patroni', 'postgres', 'haproxy', 'pgbouncer', 'turnstile', 'redis', 'etcd']);
  const { drill, predictions, missing } = planOf('patroni-leader-kill', stateWithProxy());
  expect(missing).toEqual([]);
  expect(Object.keys(drill.expects)).toEqual(['patroni', 'turnstile']);
  expect(drill.expects.turnstile).toEqual({ ...drill.expects.patroni, change: 'either' });
  expect(predictions.turnstile?.minMs).toBe(predictions.patroni?.minMs);
  expect(predictions.turnstile?.boundMs).toBe((predictions.patroni?.boundMs ?? 0) + 3000);
  expect(predictions.turnstile?.why).toMatch(/to promote; Turnstile polls every 3 s$/);
  expect(Object.keys(planOf('etcd-leader-kill', stateWithProxy()).drill.expects)).toEqual([
    'patroni',
    'turnstile',
    'etcd',
  ]);
});

test('no proxy is measured if the drill is about another system or the stack has no proxy', () => {
  expect(Object.keys(planOf('redis-master-kill', stateWithProxy()).drill.expects)).toEqual(['redis']);
  expect(Object.keys(planOf('patroni-leader-kill').drill.expects)).toEqual(['patroni']);
});

/** Runs an independent client that keeps inserting with a short timeout. Returns the times of its successful inserts. */
async function runIndependentClient(port: number, signal: AbortSignal): Promise<readonly number[]> {
  const acks: number[] = [];
  const once = async () => {
    const client = new Client({ host: '127.0.0.1', port, user: 'app', connectionTimeoutMillis: 900 });
    client.on('error', () => undefined);
    try {
      await client.connect();
      await client.query('insert into theirs values ($1)', ['1']);
      acks.push(performance.now());
    } catch {
      // failures are expected: they are the outage being measured
    } finally {
      client.end().catch(() => undefined);
    }
  };
  while (!signal.aborted) {
    once();
    await sleep(40);
  }
  return acks;
}

test('the outage measured through a proxy matches what an independent client sees', async () => {
  const serve = () =>
    startPostgres((sql) => {
      return sql.includes(' as writable') ? { row: { writable: 't', written: 't' } } : {};
    });
  const [old, next] = [await serve(), await serve()];
  let leaderPort: number | null = old.port;
  const proxy = await startServer((socket) => {
    if (leaderPort === null) return; // accept the connection, but have no backend for it
    const backend = connect(leaderPort, '127.0.0.1');
    backend.on('error', () => socket.destroy()).on('close', () => socket.destroy());
    socket.on('close', () => backend.destroy());
    socket.pipe(backend).pipe(socket);
  });
  const through = accessTo(proxy.port, 'patroni');
  const access = [
    accessTo(old.port, 'patroni'),
    { ...through, postgres: null, member: { ...member, system: 'turnstile' } } as unknown as MemberAccess,
  ];
  const engine = { list: async () => [{ container: { name: member.container } }] } as unknown as Platform;
  const options = { access, run: 'r1', perSecond: 20, timeoutMs: 1000, maxAttempts: 1000, platform: engine };
  const ledger = await openLedgerThroughProxy('turnstile', options);
  if (ledger === null) throw new Error('no route through the proxy');
  onTestFinished(() => ledger.close());
  const stop = new AbortController();
  const theirs = runIndependentClient(proxy.port, stop.signal);
  await ledger.open();
  const from = performance.now();
  ledger.start();
  await expect.poll(() => ledger.counts().acked).toBeGreaterThan(10);
  leaderPort = null;
  proxy.drop();
  const gone = performance.now();
  await sleep(1600);
  leaderPort = next.port;
  const acked = () => ledger.attempts().filter(({ outcome }) => outcome === 'acked');
  const sofar = acked().length;
  await expect.poll(() => acked().length, { timeout: 5000 }).toBeGreaterThan(sofar + 10);
  await ledger.stop();
  stop.abort();

  const read = new Set(acked().map(({ id }) => id));
  const { outageMs } = tallyWrites({
    attempts: ledger.attempts(),
    read,
    injectedAt: gone,
    from,
    to: performance.now(),
  });
  const acks = (await theirs).toSorted((a, b) => a - b);
  const theirGap = Math.max(...acks.map((at, index) => at - (acks[index - 1] ?? at)));
  expect(theirGap).toBeGreaterThan(1500);
  expectWithinMs(Math.abs((outageMs ?? 0) - theirGap), 300);

  expect(new Set(ledger.attempts().map((attempt) => attempt.member))).toEqual(new Set(['turnstile1']));
});
