import { randomUUID } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { parseProjectFile } from '../../source/config/project-file.ts';
import { connectEngines } from '../../source/platform/docker/connect.ts';
import { errorWith } from './error-with.ts';
import { standardEngineRoutes, startFakeHttpEngine } from './http-engine.ts';

async function host(Name: string) {
  const Id = randomUUID();
  const killed: string[] = [];
  const { address, server } = await startFakeHttpEngine({
    ...standardEngineRoutes,
    '/info': { Name },
    '/containers/json': [{ Id }],
    [`/containers/${Id}/json`]: { Id, Name: '/etcd', State: { Status: 'running' } },
    [`/containers/${Id}/kill`]: (_: unknown, response: { end(): void }) => killed.push(Id) && response.end(),
  });
  return { id: Id, address, killed, lose: () => server.close().closeAllConnections() };
}

async function joined(...hosts: readonly { readonly address: string }[]) {
  const engine = await connectEngines({ host: hosts.map(({ address }) => address).join(), env: {} });
  onTestFinished(engine.close);
  return engine;
}

test('containers with the same name are distinguished by host, and calls are routed to the right one', async () => {
  const [a, b] = [await host('a.example.org'), await host('b')];
  const engine = await joined(a, b);
  await engine.control.kill(b.id);
  expect([a.killed, b.killed]).toEqual([[], [b.id]]);
  expect((await engine.list()).map(({ container }) => container.name)).toEqual(['etcd@a', 'etcd@b']);
  expect(await engine.inspect('nowhere')).toBe(null);
});

test('two machines with the same name are separate hosts', async () => {
  const listed = await (await joined(await host('debian'), await host('debian'))).list();
  expect(new Set(listed.map(({ container }) => container.name)).size).toBe(2);
});

test('containers of an unreachable host are not reported as gone, so their faults stay in the journal', async () => {
  const [a, b] = [await host('a'), await host('b')];
  const engine = await joined(a, b);
  await engine.list();
  b.lose();
  expect(await engine.list()).toHaveLength(2);
  expect(engine.hosts?.statuses().map(({ problem }) => problem === null)).toEqual([true, false]);
  for (const id of [b.id, 'never-seen'])
    await expect(engine.inspect(id)).rejects.toThrow(errorWith('no-engine.host-down', 'host b '));
  a.lose();
  await expect(engine.list()).rejects.toMatchObject({ kind: 'no-engine' });
});

test("a project's hosts may be a list or a single address, and anything else is rejected", () => {
  const hosts = (text: string) => parseProjectFile(text, 'f', { WHO: 'ann' }).hosts;
  expect(hosts('hosts: [ssh://$WHO@a, ssh://b]')).toEqual(['ssh://ann@a', 'ssh://b']);
  expect(hosts('hosts: ssh://a')).toEqual(['ssh://a']);
  expect(() => hosts('hosts: { a: ssh://a }')).toThrow(errorWith('usage.invalid-value', '"hosts"'));
});
