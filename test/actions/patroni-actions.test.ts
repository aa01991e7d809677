import { expect, test } from 'vitest';
import { loadActionCatalogue } from '../../source/actions/catalogue.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { Action } from '../../source/systems/contract/actions/types.ts';
import { healthySnapshot, withChanges, withMemberStatus } from '../helpers/snapshots.ts';
import { clusterTarget, fakeActionDependencies, serviceTarget } from './fake-dependencies.ts';
import { fakePatroni } from './fake-patroni.ts';

const catalogue = await loadActionCatalogue();

const findAction = (id: string): Action => {
  const found = catalogue.find((action) => action.id === id);
  if (found === undefined) throw new Error(`no ${id}`);
  return found;
};

const pending = (...names: readonly string[]): Snapshot =>
  withChanges(
    healthySnapshot(),
    ...names.map((name) => withMemberStatus('patroni', name, () => ({ pendingRestart: true }))),
  );

test('the requests sent are exactly those shown in the preview', async () => {
  const patroni = await fakePatroni({
    onChange: () => {
      fake.change(healthySnapshot());
      return { body: 'restarted successfully' };
    },
  });
  const fake = fakeActionDependencies(healthySnapshot(), patroni);
  const targets = [serviceTarget('patroni3'), serviceTarget('patroni1')];
  const given = fake.runContext(targets);
  const { commands } = await findAction('patroni.restart').preview(given);
  await findAction('patroni.restart').run(given);
  expect(commands).toEqual(['POST /restart {}   # on patroni3', 'POST /restart {}   # on patroni1']);
  expect(patroni.changes).toEqual([
    { member: 'patroni3', request: 'POST /restart', body: {} },
    { member: 'patroni1', request: 'POST /restart', body: {} },
  ]);
});

test('a value typed by the user is sent, but redacted on the timeline because it may be a secret', async () => {
  let polls = 0;
  const patroni = await fakePatroni({ onGet: () => ({ dcs_last_seen: polls++ }) });
  const input = 'standby_cluster.restore_command = KEY=hush fetch';
  const given = fakeActionDependencies(healthySnapshot(), patroni).runContext([clusterTarget('patroni')], { input });
  const { redactedCommands } = await findAction('patroni.edit').preview(given);
  const result = await findAction('patroni.edit').run(given);
  expect(patroni.changes[0]?.body).toEqual({ standby_cluster: { restore_command: 'KEY=hush fetch' } });
  expect(redactedCommands).toEqual(['PATCH /config {"standby_cluster":{"restore_command":"…"}}']);
  expect([...given.logged, result].join()).not.toContain('hush');
});

test('a setting is not changed if the state before the change cannot be read', async () => {
  const patroni = await fakePatroni({ onGet: () => null });
  const fake = fakeActionDependencies(healthySnapshot(), patroni);
  const given = fake.runContext([clusterTarget('patroni')], { input: 'ttl = 40' });
  await expect(findAction('patroni.edit').run(given)).rejects.toMatchObject({ code: 'timeout' });
  expect(patroni.changes).toEqual([]);
});

test('pending restarts run on the replicas first and on the leader last', async () => {
  const left = new Set(['patroni2', 'patroni3']);
  const patroni = await fakePatroni({
    onChange: ({ member }) => {
      left.delete(member);
      fake.change(pending(...left));
      return { body: 'restarted successfully' };
    },
  });
  const fake = fakeActionDependencies(pending(...left), patroni);
  const result = await findAction('patroni.restart-pending').run(fake.runContext([clusterTarget('patroni')]));
  expect(patroni.changes.map(({ member, body }) => `${member} ${JSON.stringify(body)}`)).toEqual([
    'patroni3 {"restart_pending":true}',
    'patroni2 {"restart_pending":true}',
  ]);
  expect(result).toContain('patroni3 and patroni2');
});

test('after a setting is lowered, a replica that is still pending restarts again after the leader', async () => {
  const left = new Set(['patroni1', 'patroni2', 'patroni3']);
  const patroni = await fakePatroni({
    onGet: (member) => ({ pending_restart: left.has(member) }),
    onChange: ({ member }) => {
      if (member === 'patroni2' || !left.has('patroni2')) left.delete(member);
      fake.change(pending(...left));
      return { body: 'restarted successfully' };
    },
  });
  const fake = fakeActionDependencies(pending(...left), patroni);
  await findAction('patroni.restart-pending').run(fake.runContext([clusterTarget('patroni')]));
  expect(patroni.changes.map(({ member }) => member)).toEqual(['patroni3', 'patroni2', 'patroni1', 'patroni3']);
});

test('pending restarts continue after a member misses one timeout', async () => {
  let reads = 0;
  const patroni = await fakePatroni({
    onGet: () => (reads++ === 0 ? null : {}),
    onChange: () => {
      fake.change(healthySnapshot());
      return { body: 'restarted successfully' };
    },
  });
  const fake = fakeActionDependencies(pending('patroni2', 'patroni3'), patroni);
  await findAction('patroni.restart-pending').run(fake.runContext([clusterTarget('patroni')]));
  expect(patroni.changes.map(({ member }) => member)).toEqual(['patroni3', 'patroni2']);
});

test('a rejected request is reported with Patroni’s own message', async () => {
  const patroni = await fakePatroni({
    onChange: () => ({ status: 503, body: 'restart conditions are not satisfied' }),
  });
  const { runContext } = fakeActionDependencies(healthySnapshot(), patroni);
  await expect(findAction('patroni.restart').run(runContext([serviceTarget('patroni3')]))).rejects.toMatchObject({
    code: 'rejected',
    message: expect.stringMatching(/^patroni3 .*HTTP 503, restart conditions are not satisfied/),
  });
});

test('entering maintenance mode completes only when every member reports it', async () => {
  const patroni = await fakePatroni({});
  const fake = fakeActionDependencies(healthySnapshot(), patroni);
  const done = findAction('patroni.pause').run(fake.runContext([clusterTarget('patroni')]));
  await expect
    .poll(() => patroni.changes)
    .toEqual([{ member: 'patroni2', request: 'PATCH /config', body: { pause: true } }]);
  const reportsPaused = (name: string) => withMemberStatus('patroni', name, () => ({ paused: true }));
  let ended = false;
  done.finally(() => {
    ended = true;
  });
  fake.change(withChanges(healthySnapshot(), reportsPaused('patroni1'), reportsPaused('patroni2')));
  expect(ended).toBe(false);
  fake.change(
    withChanges(healthySnapshot(), reportsPaused('patroni1'), reportsPaused('patroni2'), reportsPaused('patroni3')),
  );
  expect(await done).toContain('in maintenance mode');
});

test('reinitialising a replica completes when its PostgreSQL has restarted and is streaming', async () => {
  let polls = 0;
  const patroni = await fakePatroni({
    onGet: () => ({ postmaster_start_time: polls++ < 2 ? 'before' : 'after', replication_state: 'streaming' }),
    onChange: () => {
      fake.change(healthySnapshot());
      return { body: 'reinitialize started' };
    },
  });
  const fake = fakeActionDependencies(healthySnapshot(), patroni);
  const result = await findAction('patroni.reinitialise').run(fake.runContext([serviceTarget('patroni3')]));
  expect(patroni.changes).toEqual([{ member: 'patroni3', request: 'POST /reinitialize', body: { force: true } }]);
  expect([result, polls]).toEqual([expect.stringMatching(/^patroni3 .*streaming/), 3]);
});

test('a reinitialised replica is recognised without replication_state, which Patroni 3.0.2 lacks', async () => {
  const old = withChanges(
    healthySnapshot(),
    withMemberStatus('patroni', 'patroni3', () => ({ version: '3.0.2', state: 'running', replicationState: null })),
  );
  let started = 'before';
  const patroni = await fakePatroni({
    onGet: () => ({ postmaster_start_time: started, replication_state: undefined }),
    onChange: () => {
      started = 'after';
      return { body: 'reinitialize started' };
    },
  });
  const running = fakeActionDependencies(old, patroni).runContext([serviceTarget('patroni3')]);
  expect(await findAction('patroni.reinitialise').run(running)).toMatch(/^patroni3 .*streaming/);
});

test("the confirmation of a reinitialisation warns if the replica's disk space cannot be read", async () => {
  const { access } = await fakePatroni({});
  const fake = fakeActionDependencies(healthySnapshot(), {
    access: access.map((entry) => ({ ...entry, postgres: null })),
  });
  const target = { ...serviceTarget('patroni3'), container: 'patroni3' };
  const preview = await findAction('patroni.reinitialise').preview(fake.runContext([target]));
  expect(preview.refused).toBeNull();
  expect(preview.losses).toContainEqual(expect.stringMatching(/^patroni3 .*unknown.*room/));
});

test('the leader is never reinitialised', () => {
  const { stackState } = fakeActionDependencies(healthySnapshot()).runContext([]);
  const { unavailable } = findAction('patroni.reinitialise');
  expect(unavailable(serviceTarget('patroni2'), stackState)).toContain('leader');
  expect(unavailable(serviceTarget('patroni3'), stackState)).toBeNull();
});

test('a switchover offers only the candidates that Patroni would accept', async () => {
  const { runContext } = fakeActionDependencies(healthySnapshot());
  const preview = await findAction('patroni.switchover').preview(runContext([clusterTarget('patroni')]));
  expect(preview.choices).toEqual([{ id: 'patroni1', label: 'to patroni1 (sync standby)' }]);
  expect(preview.effects[1]).toMatch(/sync standby.*patroni3/);
});

test('a switchover needs consent if the leader cannot be asked for its unlogged tables', async () => {
  const { runContext } = fakeActionDependencies(healthySnapshot(), await fakePatroni({}));
  const { choices, losses } = await findAction('patroni.switchover').preview(runContext([clusterTarget('patroni')]));
  expect(choices.map(({ id }) => id)).toEqual(['leave', 'patroni1+allow-data-loss']);
  expect(losses).toEqual([expect.stringMatching(/^A failover from patroni2 /)]);
});
