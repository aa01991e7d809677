import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { ErrorCollector } from '../../../source/evidence/classify/collector.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import * as h from '../../helpers/snapshots.ts';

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
