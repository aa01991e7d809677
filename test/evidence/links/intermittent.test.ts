import { expect, test } from 'vitest';
import { fitsIdleTimeout } from '../../../source/evidence/judge/idle-timeouts.ts';
import { findNamesakeNetwork } from '../../../source/evidence/links/namesakes.ts';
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
