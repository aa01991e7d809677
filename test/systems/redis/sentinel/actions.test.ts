import { expect, test } from 'vitest';
import { sentinelActions } from '../../../../source/systems/redis/sentinel/actions.ts';
import { clusterTarget, fakeActionDependencies } from '../../../actions/fake-dependencies.ts';
import { startFakeSentinelCluster } from '../../../actions/fake-sentinels.ts';
import { errorWithCode } from '../../../helpers/code-matchers.ts';
import { healthySnapshot } from '../../../helpers/snapshots.ts';

const reset = sentinelActions.find(({ id }) => id === 'sentinel.reset');

test('resets each Sentinel and waits until it sees the master again', async () => {
  const { access, log } = await startFakeSentinelCluster();
  const given = fakeActionDependencies(healthySnapshot(), { access }).runContext([clusterTarget('sentinel')]);
  expect(await reset?.run(given)).toMatch(/^sentinel1 .* paws-redis-master$/);
  expect(given.logged).toEqual([expect.stringMatching(/^sentinel1 .* redis1$/)]);
  expect(log).toEqual(['sentinel1 reset']);
});

test('an aborted reset lists the Sentinels that were not reset', async () => {
  const { access, log } = await startFakeSentinelCluster();
  const signal = AbortSignal.abort();
  const given = fakeActionDependencies(healthySnapshot(), { access }).runContext([clusterTarget('sentinel')], {
    signal,
  });
  await expect(reset?.run(given)).rejects.toMatchObject(errorWithCode('precondition.interrupted', 'sentinel1'));
  expect(log).toEqual([]);
});
