import { expect, test } from 'vitest';
import { StackError } from '../../source/base/errors.ts';
import { applyRequest } from '../changes/apply.ts';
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

const targets = names.map((name) => ({ name, system: null, member: null, container: name }));
const request = { kind: 'resume', targets, awaits: 'nothing' } as const;

test('nothing starts if the order cannot be read', async () => {
  const { dependencies, calls } = setUp();
  await expect(applyRequest(dependencies, request)).rejects.toMatchObject({ code: 'precondition.volatile-data' });
  expect(calls).toEqual([]);
});

test('the members start together if the user has accepted that danger', async () => {
  const { dependencies, calls } = setUp();
  await applyRequest(dependencies, request, { accepts: () => true });
  expect(calls).toEqual(['start etcd1', 'start etcd2', 'start etcd3']);
});
