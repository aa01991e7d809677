import { expect, test } from 'vitest';
import { sentinelActions } from '../../../../source/systems/redis/sentinel/actions.ts';
import { clusterTarget, fakeActionDependencies } from '../../../actions/fake-means.ts';
import { startSentinels } from '../../../actions/fake-sentinels.ts';
import { healthySnapshot } from '../../../helpers/snapshots.ts';
import { codedError } from '../coded.ts';

const reset = sentinelActions.find(({ id }) => id === 'sentinel.reset');

test('resets each Sentinel and waits until it sees the master again', async () => {
  const { access, log } = await startSentinels();
  const given = fakeActionDependencies(healthySnapshot(), { access }).running([clusterTarget('sentinel')]);
  expect(await reset?.run(given)).toMatch(/^sentinel1 .* paws-redis-master$/);
  expect(given.said).toEqual([expect.stringMatching(/^sentinel1 .* redis1$/)]);
  expect(log).toEqual(['sentinel1 reset']);
});

test('an aborted reset lists the Sentinels that were not reset', async () => {
  const { access, log } = await startSentinels();
  const signal = AbortSignal.abort();
  const given = fakeActionDependencies(healthySnapshot(), { access }).running([clusterTarget('sentinel')], { signal });
  await expect(reset?.run(given)).rejects.toMatchObject(codedError('precondition.interrupted', 'sentinel1'));
  expect(log).toEqual([]);
});
