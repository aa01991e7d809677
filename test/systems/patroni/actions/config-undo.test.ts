import { expect, test } from 'vitest';
import type { MemberAccess } from '../../../../source/model/access.ts';
import { createPatroniConfigUndo, undoPatroniConfigChange } from '../../../../source/systems/patroni/actions/sync.ts';
import { startHttp } from '../../../drills/fake-etcd.ts';
import { threeMembersOf } from '../../../drills/signals.ts';
import { accessTo, closedPort } from '../../fake-server.ts';

/** Fakes three Patroni members that share one configuration. The first member's REST API is unreachable. */
async function cluster(config: Record<string, unknown>) {
  const requests: unknown[] = [];
  let reportedConfig = config;
  const [first, ...others] = threeMembersOf('patroni');
  const access: MemberAccess[] =
    first === undefined ? [] : [{ ...accessTo(await closedPort(), 'patroni'), member: first }];
  for (const member of others) {
    const { port } = await startHttp((path, body, _response, { method }) => {
      if (method === 'GET' && path === '/config') return { body: reportedConfig };
      requests.push({ method, path, body });
      for (const [key, value] of Object.entries(body as object)) {
        if (value === null) delete config[key];
        else config[key] = value;
      }
      return { body: config };
    });
    access.push({ ...accessTo(port, 'patroni'), member });
  }
  const stale = (before: Record<string, unknown>): void => {
    reportedConfig = before;
  };
  return { access, requests, config, stale };
}

test('removes a setting that was previously unset, and is idempotent', async () => {
  const { access, requests, config } = await cluster({ ttl: 20 });
  const undo = await createPatroniConfigUndo(access);
  config.synchronous_node_count = 2;
  expect(await undoPatroniConfigChange(undo, access)).toMatch(/synchronous_node_count .*unset/);
  expect(await undoPatroniConfigChange(undo, access)).toBeNull();
  expect(config).toEqual({ ttl: 20 });
  expect(requests[0]).toEqual({ method: 'PATCH', path: '/config', body: { synchronous_node_count: null } });
});

test('restores the previous value of a setting', async () => {
  const { access, config } = await cluster({ synchronous_node_count: 1 });
  const undo = await createPatroniConfigUndo(access);
  config.synchronous_node_count = 4;
  expect(await undoPatroniConfigChange(undo, access)).toMatch(/synchronous_node_count .*\b1\b/);
  expect(config).toEqual({ synchronous_node_count: 1 });
});

test('undoes the change even if a member still reports the old configuration', async () => {
  const { access, config, stale } = await cluster({ ttl: 20 });
  const undo = await createPatroniConfigUndo(access);
  config.synchronous_node_count = 2;
  stale({ ttl: 20 });
  await undoPatroniConfigChange(undo, access);
  expect(config).toEqual({ ttl: 20 });
});

test('throws if no member answers', async () => {
  const { access } = await cluster({});
  await expect(
    undoPatroniConfigChange(
      { op: 'patroni-settle', name: 'synchronous_node_count', patch: { synchronous_node_count: null } },
      access.slice(0, 1),
    ),
  ).rejects.toMatchObject({ name: 'StackError' });
});
