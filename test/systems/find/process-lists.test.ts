import { createServer } from 'node:http';
import { expect, test, vi } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { emptyReading } from '../../../source/base/reading.ts';
import { problemsOf } from '../../../source/model/finding.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { runStackDiscovery } from '../../../source/systems/find/stack-discovery.ts';
import { details, fakeEngine } from '../../helpers/fake-engine.ts';
import { listenForTest } from '../../helpers/listen.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

/** A container with a custom image, which only its process list identifies as Redis. */
const supervised = (rest: Partial<ContainerDetails['container']> = {}): ContainerDetails => {
  const base = details('db');
  const container = { ...base.container, image: 'shop/db', startedAt: Date.now() - 1_000, ...rest };
  return { ...base, argv: ['supervisord', '-n'], container };
};
const runningRedis = async () => {
  const engine = await fakeEngine([]).connect();
  engine.processes = vi.fn(async () => [{ owner: '0:0', argv: ['redis-server', '*:6379'] }]);
  const discover = async (details: ContainerDetails) =>
    (await runStackDiscovery(engine, [details], { project: 'paws' })).topology.members.map(({ name }) => name);
  return { platform: engine, discover };
};

test.each(['exited', 'paused'] as const)(
  'remembers a member identified by its processes when its container is %s',
  async (state) => {
    const { platform: engine, discover } = await runningRedis();
    const before = supervised();
    expect(await discover(before)).toEqual(['db']);
    engine.processes = async () => {
      throw new StackError('rejected', 'the container is not running');
    };
    const startedAt = state === 'exited' ? null : before.container.startedAt;
    expect(await discover(supervised({ state, startedAt }))).toEqual(['db']);
  },
);

test('keeps a member when the engine times out once', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  try {
    const { platform: engine, discover } = await runningRedis();
    const details = supervised();
    expect(await discover(details)).toEqual(['db']);
    vi.setSystemTime(Date.now() + 20_000);
    engine.processes = async () => {
      throw new StackError('timeout', 'no answer');
    };
    expect(await discover(details)).toEqual(['db']);
  } finally {
    vi.useRealTimers();
  }
});

test.each([
  [new StackError('timeout', 'no answer'), ['engine.container-not-inspected']],
  [new StackError('rejected', 'failed', { cause: { statusCode: 500, message: 'ps: not found' } }), []],
])('a first list that fails with %s gives the reasons %j', async (error, codes) => {
  const { platform: engine } = await runningRedis();
  engine.processes = () => Promise.reject(error);
  const { topology } = await runStackDiscovery(engine, [supervised()], { project: 'paws' });
  const healthy = healthySnapshot();
  const added = topology.containers.map((container) => ({ ...container, usage: emptyReading }));
  expect(added).toHaveLength(1);
  const { verdict } = assessSnapshot({ ...healthy, containers: [...healthy.containers, ...added] });
  expect(problemsOf(verdict).map(({ code }) => code)).toEqual(codes);
});

test('remembers a member discovered from its etcd key when etcd is no longer available', async () => {
  const base64 = (text: string) => Buffer.from(text).toString('base64');
  const kvs = ['a', 'b'].map((scope) => ({
    key: base64(`/service/${scope}/members/first`),
    value: base64(JSON.stringify({ api_url: `http://pg-${scope}:8008/patroni` })),
  }));
  const etcd = createServer((_, response) => response.end(JSON.stringify({ kvs })));
  const etcdPort = await listenForTest(etcd);
  const ports = [{ port: 2379, hostIp: '127.0.0.1', hostPort: etcdPort }];
  const store = { ...details('store'), argv: ['etcd'], ports };
  const opaqueContainer = (id: string, state?: 'exited') => {
    const base = details(id, state);
    const container = { ...base.container, image: 'shop/db', startedAt: state === undefined ? 1_000 : null };
    return { ...base, argv: ['/srv/boot'], container };
  };
  const engine = await fakeEngine([]).connect();
  const discover = async (...all: ContainerDetails[]) =>
    (await runStackDiscovery(engine, all, { project: 'paws' })).topology.members.map(({ name, cluster }) => [
      name,
      cluster,
    ]);
  const members = [
    ['pg-a', 'a'],
    ['pg-b', 'b'],
  ];
  expect(await discover(store, opaqueContainer('pg-a'), opaqueContainer('pg-b'), opaqueContainer('web'))).toEqual([
    ['store', undefined],
    ...members,
  ]);
  expect(await discover(opaqueContainer('pg-a', 'exited'), opaqueContainer('pg-b'), opaqueContainer('web'))).toEqual(
    members,
  );
});

test('identifies a container that crashes at startup by its image', async () => {
  const { platform: engine, discover } = await runningRedis();
  engine.processes = async () => [{ owner: '0:0', argv: ['bash', '/srv/boot'] }];
  expect(await discover(supervised({ image: 'shop/redis' }))).toEqual(['db']);
  expect(await discover(supervised({ image: 'shop/redis', state: 'exited', startedAt: null }))).toEqual(['db']);
});
