import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { ErrorCollector } from '../../../source/evidence/classify/collector.ts';
import { openPostgresClient } from '../../../source/systems/postgres/client.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import * as h from '../../helpers/snapshots.ts';
import { startServer } from '../../systems/fake-server.ts';
import { primary, snapshotOf } from '../../systems/postgres/servers.ts';

const message = 'Error: connect ECONNREFUSED 172.28.2.1:5432';
const web = { ...details('web'), container: h.container('web', null) };

/** Reads a client's log that has one error, beside these other containers. */
async function collect(loggedAt: number, others: readonly (typeof web.container)[]) {
  const engine = fakeEngine([web], undefined, async () => ({
    stream: Readable.from([Buffer.from(`${new Date(loggedAt).toISOString()} ${message}\n`)]),
    framed: false,
    timestampsEachPart: false,
  }));
  const collector = new ErrorCollector(() => h.now, null);
  onTestFinished(() => collector.stop());
  collector.follow(h.healthySnapshot({ containers: [web.container, ...others] }), await engine.connect(), [web]);
  await collector.read();
  return collector;
}

test("an error in a client's log is attributed to that client", async () => {
  const collector = await collect(h.now - 1_000, []);
  expect(collector.listRows(undefined)).toMatchObject([{ client: 'web', count: 1 }]);
});

test('a log is read back to when a member stopped, although that was long ago', async () => {
  const finishedAt = h.now - 86_400_000;
  const stopped = { ...h.container('patroni1', 'patroni'), state: 'exited', finishedAt } as const;
  const afterStop = await collect(finishedAt, [stopped]);
  const healthy = await collect(finishedAt, []);
  expect((await afterStop.readLog(web)).lines).toHaveLength(1);
  expect((await healthy.readLog(web)).lines).toEqual([]);
});

test.each([0, 2])('our own refused login is left out, and %i equal errors of clients are kept', async (count) => {
  // The process remembers the refusals of earlier test files too, so this text must occur in no other.
  const text = `too many connections for role "collector_${count}"`;
  const fields = `SFATAL\0C53300\0M${text}\0\0`;
  const response = Buffer.concat([Buffer.from([69, 0, 0, 0, 4 + fields.length]), Buffer.from(fields)]);
  const { port } = await startServer((socket) => socket.once('data', () => socket.end(response)));
  const endpoint = { via: 'address', host: '127.0.0.1', port, ssl: { mode: 'disable', hostNames: [] } } as const;
  const client = openPostgresClient(endpoint, { credentials: { username: 'app', password: null }, database: 'shop' });
  onTestFinished(() => client.close());
  await expect(client.ready()).rejects.toMatchObject({ code: '53300' });

  const lines = Array.from(
    { length: count + 1 },
    (_, index) => `${new Date(Date.now() - 10 + index).toISOString()} [${index}] FATAL:  ${text}\n`,
  );
  const db = { ...details('db'), container: h.container('db', 'postgres') };
  const engine = fakeEngine([db], undefined, async () => ({
    stream: Readable.from([Buffer.from(lines.join(''))]),
    framed: false,
    timestampsEachPart: false,
  }));
  const collector = new ErrorCollector(Date.now, null);
  onTestFinished(() => collector.stop());
  collector.follow(snapshotOf(primary('db')), await engine.connect(), [db]);
  await collector.read();
  expect(collector.listRows(undefined)).toMatchObject(count === 0 ? [] : [{ member: 'db', count }]);
});
