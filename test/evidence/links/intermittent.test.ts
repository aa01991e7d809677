import { expect, test } from 'vitest';
import { findIdleTimeouts, fitsIdleTimeout } from '../../../source/evidence/judge/idle-timeouts.ts';
import { findNamesakeNetwork } from '../../../source/evidence/links/namesakes.ts';
import type { LinkStack } from '../../../source/evidence/links/stack.ts';
import type { ErrorRow } from '../../../source/model/errors.ts';
import type { Link } from '../../../source/model/link.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';

const details = (project: string, network: string, alias: string, state = 'running') =>
  ({ container: { project, state }, networks: [{ name: network, aliases: [alias] }] }) as unknown as ContainerDetails;

test("a namesake runs in another project, on one of the client's networks", () => {
  const find = (other: ContainerDetails) => findNamesakeNetwork(details('shop', 'edge', 'web'), 'redis', other);
  expect(find(details('blog', 'edge', 'redis'))).toBe('edge');
  expect(find(details('shop', 'edge', 'redis'))).toBeNull();
  expect(find(details('blog', 'blog_default', 'redis'))).toBeNull();
  expect(find(details('blog', 'edge', 'cache'))).toBeNull();
  expect(find(details('blog', 'edge', 'redis', 'exited'))).toBeNull();
});

test('an idle timeout explains neither a burst of lost connections nor old ones', () => {
  const steady = { count: 3, firstAt: 0, lastAt: 60_000 };
  expect(fitsIdleTimeout(steady, 30_000, 70_000)).toBe(true);
  expect(fitsIdleTimeout(steady, 30_000, 130_000)).toBe(false);
  expect(fitsIdleTimeout({ ...steady, firstAt: 58_000 }, 30_000, 70_000)).toBe(false);
});

const loss = {
  client: 'web',
  kind: 'disconnected',
  count: 9,
  firstAt: 0,
  lastAt: 19_000,
  isOngoing: true,
} as ErrorRow;
const lostAnswer: ErrorRow = { ...loss, client: null, member: 'db', text: 'connection to client lost' };

/** Returns the finding's level for a client whose proxy forwards to `backend`. */
function judge(backend: string, ...errors: ErrorRow[]) {
  const toServer = (name: string, system: string, protocol: string, configured = {}) => ({
    name,
    protocol,
    access: { member: { name, system, aliases: [] }, configured },
  });
  const route = { port: 5000, idleTimeoutMs: 3_000, servers: { first: backend } };
  const servers = [
    toServer('proxy', 'haproxy', 'tcp', { route }),
    toServer('db', 'postgres', 'postgres'),
    toServer('reports', 'postgres', 'postgres'),
    toServer('pooler', 'pgbouncer', 'postgres'),
    toServer('cache', 'redis', 'redis'),
  ];
  const stack = { servers, snapshot: { at: 20_000 } } as unknown as LinkStack;
  const link = { client: 'web', member: 'proxy', address: 'proxy:5000' } as Link;
  return findIdleTimeouts([link], errors, stack)[0]?.level;
}

test("a proxy's timeout degrades the verdict only if it costs requests or answers", () => {
  expect(judge('db:5432', loss)).toBe('ok');
  expect(judge('db:5432', { ...loss, outcome: { result: 'failing', text: '' } })).toBe('degraded');
  expect(judge('db:5432', loss, lostAnswer)).toBe('degraded');
});

test.each([
  ['reports:5432', 'ok'],
  ['cache:6379', 'ok'],
  ['pooler:6432', 'degraded'],
  ['unknown:5432', 'degraded'],
])('a lost answer counts only if the route may lead to its server: %s', (backend, level) => {
  expect(judge(backend, loss, lostAnswer)).toBe(level);
});
