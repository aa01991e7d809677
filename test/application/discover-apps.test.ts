import { createServer } from 'node:http';
import { expect, test } from 'vitest';
import { discoverApps } from '../../source/application/discover-apps.ts';
import type { ContainerDetails } from '../../source/platform/container.ts';
import { thisMachine } from '../../source/platform/docker/machine.ts';
import type { Platform } from '../../source/platform/platform.ts';
import { stateFromSnapshot } from '../actions/fake-dependencies.ts';
import { listenForTest } from '../helpers/listen.ts';
import { container, healthySnapshot } from '../helpers/snapshots.ts';

const bodies: Readonly<Record<string, string>> = { '/healthz': '{"status":"UP"}', '/ready': '<!doctype html>' };

/** Starts an application that returns 200 only for these paths, and records the requests it receives. */
async function application(...healthyPaths: readonly string[]) {
  const requests: string[] = [];
  const server = createServer(({ method, url }, response) => {
    requests.push(`${method} ${url}`);
    response.writeHead(healthyPaths.includes(url ?? '') ? 200 : 404).end(bodies[url ?? ''] ?? '');
  });
  const port = await listenForTest(server);
  return { requests, port };
}

test('the published ports of database clients are probed with GET only, until a health check path responds', async () => {
  const shop = await application('/ready', '/healthz', '/');
  const site = await application('/');
  const silent = await application();
  const unrelated = await application('/');
  const ports = { shop, site, silent, unrelated };
  const snapshot = healthySnapshot();
  const [database] = snapshot.patroni ?? [];
  const names = Object.keys(ports) as (keyof typeof ports)[];
  const engine = {
    address: 'unix:///run/docker.sock',
    local: true,
    machine: thisMachine(),
    list: async () =>
      names.map((name) => ({
        container: container(name, null),
        pid: 7,
        ports: [{ port: 80, hostIp: '0.0.0.0', hostPort: ports[name].port }],
      })) as unknown as readonly ContainerDetails[],
    peers: async ({ id }: { readonly id: string }) =>
      id === container('unrelated', null).id ? ['192.0.2.1:443'] : [database?.aliases[0] ?? ''],
  } as unknown as Platform;
  const state = stateFromSnapshot({
    ...snapshot,
    containers: [...snapshot.containers, ...names.map((name) => container(name, null))],
  });
  expect(await discoverApps(state, engine)).toEqual([
    { url: `http://127.0.0.1:${shop.port}/healthz`, text: '"status":"UP"', isDiscovered: true },
    { url: `http://127.0.0.1:${site.port}/`, isDiscovered: true },
  ]);
  expect(shop.requests).toEqual(['GET /ready', 'GET /health', 'GET /healthz']);
  expect(unrelated.requests).toEqual([]);
});
