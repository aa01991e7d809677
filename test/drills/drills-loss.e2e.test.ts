// @module-tag serial
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { execInService, findDrillLeftovers, resultOf, sql, startDrill } from '../helpers/drill.ts';
import { markersSql } from '../helpers/markers.ts';
import { prepareLeaseExpiry } from '../helpers/patroni-cluster.ts';
import { readRecordingSoFar, startRecording } from '../helpers/recorded.ts';
import { containerOf, docker, ensureStack, eventually, project, waitUntilHealthy } from '../helpers/stack.ts';

beforeAll(ensureStack);

/** Patches Patroni's configuration through its REST API, with the required credentials. */
async function configure(change: object): Promise<void> {
  const { Config, NetworkSettings } = await (await containerOf('patroni1')).inspect();
  const variable = (name: string) => Config.Env.find((text) => text.startsWith(`${name}=`))?.slice(name.length + 1);
  const credentials = `${variable('PATRONI_RESTAPI_USERNAME')}:${variable('PATRONI_RESTAPI_PASSWORD')}`;
  const port = NetworkSettings.Ports['8008/tcp']?.[0]?.HostPort;
  const { status: code } = await fetch(`http://127.0.0.1:${port}/config`, {
    method: 'PATCH',
    headers: { authorization: `Basic ${Buffer.from(credentials).toString('base64')}` },
    body: JSON.stringify(change),
  });
  if (code !== 200) throw new Error(`PATCH /config: ${code}`);
}

const members = ['patroni1', 'patroni2', 'patroni3'];

/** Runs a query on the primary, whichever member that is, and returns its lines. */
const queryPrimary = (query: string): Promise<readonly string[]> =>
  Promise.any(
    members.map(async (name) => {
      const [isStandby, ...lines] = (await sql(name, `select pg_is_in_recovery(); ${query}`)).split('\n');
      if (isStandby !== 'f') throw new Error(`${name} is not the primary`);
      return lines;
    }),
  );

/** Waits until the leader's commits wait for a standby, or no longer do, according to PostgreSQL itself. */
async function setSynchronousMode(isOn: boolean): Promise<void> {
  await configure({ synchronous_mode: isOn });
  await eventually(
    async () => (await queryPrimary('show synchronous_standby_names')).length > 0 === isOn || null,
    60_000,
  );
  await waitUntilHealthy();
}

/** Returns a function that tells when the engine next created a helper container for this stack, in epoch ms. */
async function watchHelpers(): Promise<() => number> {
  const filters = { label: [`paws-top.helper=${project}`], event: ['create'] };
  const stream = (await docker.getEvents({ filters })) as Readable;
  onTestFinished(() => void stream.destroy());
  let events = '';
  stream.on('data', (chunk: Buffer) => {
    events += chunk.toString();
  });
  return () => Number(/"timeNano":(\d+)/.exec(events)?.[1]) / 1e6;
}

/** The delay also covers the start of the partition's helper container, which takes up to 2 s on a busy machine. */
const chain = `name: unseen
steps:
  - break:
      - { fault: partition, target: patroni.leader, from: [patroni] }
      - { fault: kill, target: patroni.leader, after: 4s }
    expect: { patroni: { lost: 0 } }
`;

test('without synchronous replication, writes acknowledged after replication is cut are reported as lost, by id', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'paws-top-chain-'));
  onTestFinished(async () => {
    await rm(folder, { recursive: true });
    await setSynchronousMode(true);
  }, 180_000);
  await setSynchronousMode(false);
  await writeFile(join(folder, 'chain.yaml'), chain);

  const recorder = await startRecording();
  const helperCreatedAt = await watchHelpers();
  const expireLeaseAfterKill = await prepareLeaseExpiry();
  const running = startDrill(['--file', join(folder, 'chain.yaml'), '--rate', '10', '--yes', '--json']);
  onTestFinished(() => running.end(), 60_000);
  await expireLeaseAfterKill();
  // Read the new leader's rows independently, before the ledger is cleaned up.
  await running.waitForOutput(/^healing:/m, 90_000);
  const kept = new Set(await queryPrimary(markersSql('ledger')));

  const { code, report } = await running.finished;
  if (report === null) throw new Error('no report');
  expect(code).toBe(1);
  // The system does not guarantee zero data loss, so only the drill file's stricter limit fails.
  expect(report).toMatchObject({
    verdict: 'failed',
    healed: true,
    codes: expect.arrayContaining(['drill.limit-data-loss']),
  });
  const { phases, writes, lostWrites, failures, failureCodes } = resultOf(report, 'patroni');
  expect(failureCodes).toEqual(['drill.limit-data-loss']);
  expect(failures).toEqual([expect.stringContaining(` ${writes.lost} `)]);
  expect(writes.durability).toMatch(/^asynchronous/);
  expect(writes.lost).toBeGreaterThan(20); // 2 to 4 s at 2 × 10 writes per second
  expect(lostWrites).toHaveLength(Math.min(100, writes.lost ?? 0)); // the report lists at most 100
  expect(report.why).toContain(`data loss (RPO) was ${writes.lost} acknowledged writes`);

  const killedAt =
    report.timeline.find(({ source, text }) => source === 'docker' && text.startsWith('kill'))?.atMs ?? 0;
  expect(killedAt).toBeGreaterThan(0);
  const [first, last] = [lostWrites.at(0), lostWrites.at(-1)];
  // The rules take effect after the helper was created, and before it reports the time of the injection.
  const helperStartMs = helperCreatedAt() - Date.parse(report.injectedAt ?? '');
  expect(first?.ackedMs).toBeGreaterThan(Math.min(-500, helperStartMs));
  expect(last?.ackedMs).toBeLessThan(phases.writableMs ?? 0);
  expect(lostWrites.filter(({ id }) => kept.has(id))).toEqual([]);
  expect(new Set(lostWrites.map(({ member }) => member))).toEqual(new Set([resultOf(report, 'patroni').leaderBefore]));
  expect(kept.size).toBeGreaterThan(20);

  // A passive monitor detects the data loss from its heartbeat of one write per second.
  const lossEvent = await eventually(
    () =>
      readRecordingSoFar(recorder.file).events.find(
        ({ fact, lostMs }) => fact?.topic === 'patroni.writable' && lostMs,
      ) ?? null,
    10_000,
  );
  expect(lossEvent).toMatchObject({ code: 'patroni.writable', level: 'bad' });
  expect(lossEvent.text).toMatch(/^patroni\d .* [1-5] s/);
  const ledgerMs = (last?.ackedMs ?? 0) - (first?.ackedMs ?? 0);
  expect(Math.abs((lossEvent.lostMs ?? 0) - ledgerMs)).toBeLessThan(1_500);
  await recorder.kill();
});

test('nothing is left behind', async () => {
  expect(await findDrillLeftovers()).toEqual([]);
  expect(await execInService('patroni1', 'patronictl show-config')).toMatch(/synchronous_mode: true/);
});
