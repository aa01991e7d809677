import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { orderContainers, startInOrder } from '../../source/actions/start-in-order.ts';
import { StackError } from '../../source/base/errors.ts';
import type { Danger } from '../../source/model/guard.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
import { containerWith } from '../platform/containers.ts';
import { fakeActionDependencies } from './fake-dependencies.ts';

const names = ['etcd1', 'etcd2', 'etcd3'];

/** Three stopped members, whose files the engine does not send. */
function setUp() {
  const containers = names.map((name) =>
    containerWith({
      argv: ['etcd', '--data-dir', '/data'],
      env: { ETCD_INITIAL_CLUSTER: 'etcd1=a,etcd2=b,etcd3=c' },
      container: { id: name, name, service: name, image: 'etcd', state: 'exited' },
    }),
  );
  const fake = fakeActionDependencies(healthySnapshot(), { containers });
  const fail = () => Promise.reject(new StackError('timeout', 'the engine did not answer'));
  const files = { readEntry: fail, readInStorage: fail, findInImage: fail, readArchitecture: fail };
  const platform = { ...fake.dependencies.platform, openFiles: async () => files };
  return { ...fake, dependencies: { ...fake.dependencies, platform } };
}

test('nothing starts if the order cannot be read when the action runs', async () => {
  const { dependencies, calls, runContext } = setUp();
  await expect(startInOrder(runContext([], { dependencies }), 'start', names)).rejects.toMatchObject({
    code: 'precondition.action-refused',
  });
  expect(calls).toEqual([]);
});

test('the members start together if the user has accepted that danger', async () => {
  const { dependencies, calls, runContext } = setUp();
  const { dangers } = await orderContainers(dependencies, names);
  const isAccepted = (danger: Danger) => dangers.some((accepted) => isDeepStrictEqual(accepted, danger));
  await startInOrder(runContext([], { dependencies, isAccepted }), 'start', names);
  expect(calls).toEqual(['start etcd1', 'start etcd2', 'start etcd3']);
});
