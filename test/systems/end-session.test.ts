import { expect, test } from 'vitest';
import { cancelChoice, cancelledMessage } from '../../source/systems/contract/actions/preview.ts';
import { createEndSessionAction } from '../../source/systems/postgres/actions/end-session.ts';
import type { PostgresSystem } from '../../source/systems/postgres/servers.ts';
import { redisEndSessionAction } from '../../source/systems/redis/actions/end-session.ts';
import { fakeActionDependencies, serviceTarget } from '../actions/fake-dependencies.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';

test.each([
  ['patroni1', createEndSessionAction({ name: 'patroni' } as PostgresSystem)],
  ['redis1', redisEndSessionAction],
])('declining to end a session does not connect to %s', async (name, action) => {
  const fake = fakeActionDependencies(healthySnapshot());
  const context = fake.runContext([serviceTarget(name)], { input: '830', choice: cancelChoice.id });
  expect(await action.run(context)).toBe(cancelledMessage);
});
