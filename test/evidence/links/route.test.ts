import { expect, test } from 'vitest';
import { judgeApplication, listTargets } from '../../../source/evidence/links/applications.ts';
import type { LinkStack } from '../../../source/evidence/links/stack.ts';
import type { ErrorRow } from '../../../source/model/errors.ts';
import { type ContainerInspectResponse, toContainerDetails } from '../../../source/platform/docker/details.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';

/** Describes a client of `host`. It and the server `db` both have the settings in `raw`. */
function describeClient(host: string, raw: ContainerInspectResponse = {}) {
  const inspect = (Name: string) =>
    toContainerDetails({
      Name,
      Config: { Env: [`REDIS_URL=redis://${host}`], Labels: { 'io.podman.compose.project': 'shop' } },
      NetworkSettings: { Networks: { shop_default: {} } },
      ...raw,
    });
  const access = { member: { name: 'db', container: 'db', aliases: ['db'] } };
  const servers = [{ name: 'db', protocol: 'redis', ports: [6379], leader: null, details: inspect('db'), access }];
  const snapshot = healthySnapshot();
  const stack = {
    snapshot,
    report: assessSnapshot(snapshot),
    containers: [],
    servers,
    inspections: new Map(),
  } as unknown as LinkStack;
  const client = inspect('web');
  return { client, stack, targets: listTargets(client, stack) };
}

const findFailingStep = (host: string, raw?: ContainerInspectResponse) =>
  describeClient(host, raw).targets[0]?.routes[0]?.problem?.step;

test.for([
  { count: 0, state: 'failing' },
  { count: 10, state: 'idle' },
])('with $count connections and a timeout in its pool, a link to a wrong name is $state', async ({ count, state }) => {
  const { client, stack, targets } = describeClient('cache');
  const connections = new Map(stack.servers.map((server) => [server, count]));
  const error = {
    kind: 'pool',
    client: 'web',
    protocol: 'redis',
    address: null,
    text: '',
    isOngoing: true,
  } as ErrorRow;
  const [judged] = await judgeApplication({ client, targets, connections }, [error], stack, async ({ route }) => ({
    problem: route.problem ?? null,
  }));
  expect(judged?.link).toMatchObject({ state, problem: { step: 'name' } });
});

test.for([
  { when: 'its host is wrong', state: 'failing' },
  { when: 'its host is right', host: 'db', state: 'idle' },
  { when: 'it has reached the server in another way', count: 1, state: 'idle' },
  { when: 'it has been restarted since', afterMs: -1_000, state: 'idle' },
  { when: 'the error names no server', change: { address: null }, state: 'idle' },
  { when: 'its port is closed at the start', host: 'db', step: 'port', state: 'idle' },
  { when: 'its port is closed later', host: 'db', step: 'port', afterMs: 60_000, state: 'failing' },
])('a client with a single error is $state if $when', async (row) => {
  const { host = 'localhost', count = 0, afterMs = 1_000, change, step, state } = row;
  const StartedAt = '2026-01-01T00:00:00Z';
  const { client, stack, targets } = describeClient(host, {
    State: { Status: 'running', StartedAt, FinishedAt: StartedAt },
  });
  const connections = new Map(stack.servers.map((server) => [server, count]));
  const log = { container: 'web', at: Date.parse(StartedAt) + afterMs };
  const error = {
    kind: 'refused',
    client: 'web',
    protocol: 'redis',
    address: `${host}:6379`,
    text: '',
    log,
    ...change,
  };
  const closedPort = step === undefined ? null : ({ step: 'port', text: '', fix: '' } as const);
  const [judged] = await judgeApplication(
    { client, targets, connections },
    [error as ErrorRow],
    stack,
    async ({ route }) => ({
      problem: route.problem ?? closedPort,
    }),
  );
  expect(judged?.link.state).toBe(state);
});

test.for<[string, string, ContainerInspectResponse]>([
  ['cache', 'extra_hosts', { HostConfig: { ExtraHosts: ['Cache:10.1.2.3'] } }],
  ['cache', 'links', { NetworkSettings: { Networks: { shop_default: { Links: ['shop-db-1:cache'] } } } }],
  ['localhost', 'a pod', { HostConfig: { NetworkMode: 'container:infra' }, NetworkSettings: {} }],
])('the name %s works only with %s', ([host, , raw]) => {
  expect(findFailingStep(host)).toBe('name');
  expect(findFailingStep(host, raw)).toBeUndefined();
});

test.for([
  { port: 5000, member: 'haproxy' },
  { port: 6379, member: 'db' },
  { port: 1234, member: 'db' },
])('localhost:$port was meant to lead to $member', ({ port, member }) => {
  const { client, stack } = describeClient(`localhost:${port}`);
  const proxies = stack.servers.map((db) => ({ ...db, name: 'haproxy', protocol: 'tcp', ports: [5000] }) as const);
  const [target] = listTargets(client, { ...stack, servers: [...stack.servers, ...proxies] });
  expect(target?.routes[0]?.server?.name).toBe(member);
});
