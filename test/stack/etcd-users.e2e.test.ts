import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { execInService } from '../helpers/drill.ts';
import { ensureProfile, waitUntilHealthy } from '../helpers/stack.ts';

beforeAll(() => ensureProfile('full'));

test("Patroni logs in again after a change of etcd's users has outdated its token", async () => {
  onTestFinished(async () => {
    await execInService('patroni1', 'patronictl resume --wait || true');
    await waitUntilHealthy();
  });
  await execInService('etcd1', 'etcdctl user add visitor --no-password && etcdctl user delete visitor');

  // Each member confirms a pause in its own key, so each must write to etcd.
  expect(await execInService('patroni1', 'patronictl pause --wait')).toContain('Success');
});
