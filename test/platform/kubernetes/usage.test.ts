import { expect, test } from 'vitest';
import { createUsageSampler } from '../../../source/platform/kubernetes/usage.ts';
import { container, fakeApi, fakeNamespace, pod } from './objects.ts';

const root = '/apis/metrics.k8s.io/v1beta1';
const pods = [pod('ha-0', { containers: [container('redis', 'redis'), container('sentinel', 'redis')] }), pod('ha-1')];

function setUp(answers: Parameters<typeof fakeApi>[0]) {
  const api = fakeApi(answers);
  const sampler = createUsageSampler(fakeNamespace({ pods, api }));
  const sample = async (...ids: string[]) => {
    const containers = ids.map((id) => ({ id })) as unknown as Parameters<typeof sampler.sample>[0];
    return [...(await sampler.sample(containers)).values()];
  };
  return { asked: api.asked, sample };
}

test('each container gets its own sample, from one request per pod', async () => {
  const containers = [
    { name: 'sentinel', usage: { cpu: '0', memory: '3Mi' } },
    { name: 'redis', usage: { cpu: '12345678n', memory: '20480Ki' } },
  ];
  const { asked, sample } = setUp({ [root]: {}, 'pods/ha-0': { containers } });
  expect(await sample('ha-0', 'ha-0-sentinel')).toMatchObject([
    { cpuPercent: 1.23, memoryBytes: 20 * 2 ** 20, receivedBytesPerSecond: null },
    { cpuPercent: 0, memoryBytes: 3 * 2 ** 20 },
  ]);
  await sample('ha-0');
  expect(asked).toEqual([root, 'pods/ha-0', 'pods/ha-0']);
});

test('a pod that has no sample yet is not reported as missing', async () => {
  const [error] = await setUp({ [root]: {} }).sample('ha-1');
  expect(error).toMatchObject({ code: 'rejected' });
  expect(error).not.toHaveProperty('statusCode');
});

test('a missing metrics API is reported for each container, and is not requested again at once', async () => {
  const { asked, sample } = setUp({});
  expect([...(await sample('ha-0', 'ha-1')), ...(await sample('ha-0'))]).toMatchObject(
    Array(3).fill({ code: 'rejected.no-metrics-api' }),
  );
  expect(asked).toEqual([root]);
});

test('an unavailable metrics API is requested again', async () => {
  const { asked, sample } = setUp({ [root]: 503 });
  expect([...(await sample('ha-0')), ...(await sample('ha-0'))]).toMatchObject(Array(2).fill({ statusCode: 503 }));
  expect(asked).toEqual([root, root]);
});
