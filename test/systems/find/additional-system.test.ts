import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { System } from '../../../source/systems/system.ts';
import { turnstile } from '../../drills/turnstile.ts';
import { containerWith } from '../../platform/containers.ts';
import { undiscoverable } from './undiscoverable.ts';

/** Creates an additional system whose keywords and program are on the lists of known non-members. */
const additionalSystem = (program: string, port: number): System => ({
  ...turnstile,
  discovery: {
    ...undiscoverable,
    matchesCommand: (command) => command.program === program,
    imageKeywords: [program],
    ports: [port],
  },
});

const list = '../../../source/systems/systems.ts';
let recognise: typeof import('../../../source/systems/find/recognise.ts').recogniseContainerRole;
beforeAll(async () => {
  vi.resetModules();
  vi.doMock(list, async (original) => {
    const listed = await original<typeof import('../../../source/systems/systems.ts')>();
    return {
      ...listed,
      systems: { ...listed.systems, haproxy: additionalSystem('haproxy', 8404), app: additionalSystem('app', 9999) },
    };
  });
  ({ recogniseContainerRole: recognise } = await import('../../../source/systems/find/recognise.ts'));
});
afterAll(() => {
  vi.doUnmock(list);
  vi.resetModules();
});

const port = (number: number) => ({ port: number, hostIp: null, hostPort: null });

test.each([
  ['by its program', 'acme/edge', ['docker-entrypoint.sh', 'haproxy', '-f', '/h.cfg'], [5432, 8008], 'haproxy'],
  ["in another system's image", 'patroni', ['/bin/sh', '/entrypoint.sh', 'haproxy'], [], 'haproxy'],
  ['by its image', 'acme/haproxy:3', ['/srv/boot'], [5432, 8008], 'haproxy'],
  ['in a Bitnami image', 'bitnami/haproxy', ['/opt/bitnami/scripts/haproxy/run.sh'], [], 'haproxy'],
  ['by its port', 'acme/edge', ['/srv/boot'], [8404], 'haproxy'],
  ['by a keyword that usually marks a helper', 'acme/app', ['/srv/boot'], [], 'app'],
  ['but not its exporter', 'acme/haproxy-exporter', ['/srv/boot'], [8404], null],
  ['but not a different system', 'redis:8', ['redis-server'], [6379], 'redis'],
  ['but not an image whose name ends in a helper keyword', 'acme/redis-api', ['/srv/boot'], [6379], null],
])('recognises an additional system: %s', (_, image, argv, ports, role) => {
  expect(recognise(containerWith({ container: { image }, argv, ports: ports.map(port) }))).toBe(role);
});
