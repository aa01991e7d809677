import { expect, test } from 'vitest';
import { requestSentinelFailover } from '../../../../source/systems/redis/sentinel/failover.ts';
import { errorWithCode } from '../../../helpers/code-matchers.ts';
import { type Reply, startRedis } from '../../fake-redis.ts';
import { accessTo, closedPort } from '../../fake-server.ts';

/** Starts a fake Sentinel that monitors these masters and records the failover requests it receives. */
async function sentinel(masters: readonly string[], answer: Reply = 'OK') {
  const requests: string[] = [];
  const { port } = await startRedis(([name, verb, master = '']) => {
    if (name !== 'sentinel') return 'OK';
    if (verb === 'masters') return masters.map((called) => ['name', called, 'ip', '10.0.0.1']);
    requests.push(master);
    return answer;
  });
  return { access: accessTo(port, 'sentinel'), requests };
}

test('the first reachable Sentinel is asked to fail over the master that it monitors', async () => {
  const [one, two] = [await sentinel(['paws']), await sentinel(['paws'])];
  const down = accessTo(await closedPort(), 'sentinel');
  expect(await requestSentinelFailover({ access: [down, one.access, two.access], masterName: null })).toMatch(
    /^sentinel1 .* paws$/,
  );
  expect([one.requests, two.requests]).toEqual([['paws'], []]);
});

test("a refusal is reported with the Sentinel's message, and no other Sentinel is tried", async () => {
  const refusal = new Error('NOGOODSLAVE No suitable replica to promote');
  const [one, two] = [await sentinel(['paws'], refusal), await sentinel(['paws'])];
  await expect(requestSentinelFailover({ access: [one.access, two.access], masterName: 'paws' })).rejects.toMatchObject(
    errorWithCode('rejected', 'NOGOODSLAVE No suitable replica'),
  );
  expect(two.requests).toEqual([]);
});

test('the master name is required when a Sentinel monitors two masters', async () => {
  const { access, requests } = await sentinel(['paws', 'cats']);
  await expect(requestSentinelFailover({ access: [access], masterName: null })).rejects.toMatchObject(
    errorWithCode('rejected.ambiguous-master', 'paws, cats'),
  );
  expect(requests).toEqual([]);
  await requestSentinelFailover({ access: [access], masterName: 'cats' });
  expect(requests).toEqual(['cats']);
});

test('the connection error is reported when no Sentinel answers', async () => {
  const access = [accessTo(await closedPort(), 'sentinel')];
  await expect(requestSentinelFailover({ access, masterName: null })).rejects.toMatchObject({ kind: 'refused' });
});
