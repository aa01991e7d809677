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

test("a proxy's timeout degrades the verdict only if it costs requests or answers", () => {
  const proxy = {
    name: 'proxy',
    protocol: 'tcp',
    access: { configured: { pg: { port: 5000, idleTimeoutMs: 3_000 } } },
  };
  const stack = { servers: [proxy], snapshot: { at: 20_000 } } as unknown as LinkStack;
  const link = { client: 'web', member: 'proxy', address: 'proxy:5000' } as Link;
  const loss = {
    client: 'web',
    kind: 'disconnected',
    count: 9,
    firstAt: 0,
    lastAt: 19_000,
    isOngoing: true,
  } as ErrorRow;
  const judge = (...errors: ErrorRow[]) => findIdleTimeouts([link], errors, stack)[0]?.level;
  expect(judge(loss)).toBe('ok');
  expect(judge({ ...loss, outcome: { result: 'failing', text: '' } })).toBe('degraded');
  expect(judge(loss, { ...loss, client: null, text: 'connection to client lost' })).toBe('degraded');
});
