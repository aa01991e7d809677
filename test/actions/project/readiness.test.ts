import { expect, test } from 'vitest';
import { waitForContainers } from '../../../source/actions/project/readiness.ts';
import type { Container } from '../../../source/base/topology.ts';
import type { Platform } from '../../../source/platform/platform.ts';
import { fullStack } from '../../platform/containers.ts';

const quiet = { detail() {}, note() {} };

function waitForMember(
  changes: Partial<Pick<Container, 'state' | 'exitCode' | 'health'>>,
  isJudgedByCluster: boolean,
): Promise<void> {
  const captured = fullStack().find(({ container }) => container.service === 'patroni2') ?? expect.unreachable();
  const details = { ...captured, container: { ...captured.container, ...changes } };
  const reads = { skew: async () => ({ ms: 0 }), inspect: async () => details, list: async () => [details] };
  const platform = reads as unknown as Platform;
  const { id, name } = details.container;
  return waitForContainers(platform, [{ id, name, mustComplete: false, isJudgedByCluster }], quiet);
}

test("a failing health check ends a start, unless the wait for its cluster's verdict follows", async () => {
  const rewinding = { health: 'unhealthy' } as const;
  await expect(waitForMember(rewinding, false)).rejects.toMatchObject({ code: 'rejected.service-failed' });
  await expect(waitForMember(rewinding, true)).resolves.toBeUndefined();
});

test('a member of a cluster that has exited ends the start', async () => {
  const exited = { state: 'exited', exitCode: 1, health: 'unhealthy' } as const;
  await expect(waitForMember(exited, true)).rejects.toMatchObject({ code: 'rejected.service-failed' });
});
