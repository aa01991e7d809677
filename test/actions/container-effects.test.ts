import { expect, test } from 'vitest';
import { containerActions } from '../../source/actions/changes/containers.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { ActionPreview } from '../../source/systems/contract/actions/types.ts';
import { healthySnapshot, stopped, withChanges } from '../helpers/snapshots.ts';
import { fullStack } from '../platform/containers.ts';
import { fakeActionDependencies, serviceTarget, stateFromSnapshot } from './fake-dependencies.ts';

const mounts = [{ type: 'volume', name: 'data', destination: '/' }];
const containers = fullStack().map((details) => ({ ...details, mounts }));

/** Previews the container action `verb` (stop, pause, restart) on these services. */
function previewOf(
  verb: string,
  names: readonly string[],
  snapshot: Snapshot = healthySnapshot(),
): Promise<ActionPreview> {
  const action = containerActions.find(({ id }) => id === `container.${verb}`);
  if (action === undefined) throw new Error(`no container.${verb}`);
  const { dependencies } = fakeActionDependencies(snapshot, { containers });
  return action.preview({
    targets: names.map(serviceTarget),
    input: '',
    stackState: stateFromSnapshot(snapshot),
    dependencies,
  });
}

const choiceIds = ({ choices }: ActionPreview) => choices.map(({ id }) => id);

test('stopping the Patroni leader shows the downtime and defaults to a switchover first', async () => {
  const preview = await previewOf('stop', ['patroni2']);
  expect(choiceIds(preview)).toEqual(['handover', 'anyway']);
  expect([preview.effects, preview.choices.map(({ label }) => label), preview.commands]).toMatchSnapshot();
});

test('a paused leader blocks writes until its lease expires', async () => {
  const { effects } = await previewOf('pause', ['patroni2']);
  expect(effects[0]).toMatch(/^patroni2 .* 22 s.*lease/);
});

test('stopping a leader without a failover candidate defaults to cancelling', async () => {
  const snapshot = withChanges(healthySnapshot(), stopped('patroni1'), stopped('patroni3'));
  const preview = await previewOf('stop', ['patroni2'], snapshot);
  expect(choiceIds(preview)).toEqual(['leave', 'anyway']);
  expect(preview.effects).toMatchSnapshot();
});

test('stopping a sync standby stalls commits briefly; stopping an async replica does not affect writes', async () => {
  expect((await previewOf('stop', ['patroni1'])).effects).toMatchSnapshot('sync standby');
  const replica = await previewOf('stop', ['patroni3']);
  expect(replica.effects).toMatchSnapshot('async replica');
  expect(choiceIds(replica)).toEqual(['go']);
});

test('when the leader and the sync standby both stop, the remaining replica takes over', async () => {
  const { commands, choices } = await previewOf('stop', ['patroni2', 'patroni1']);
  expect(choices[0]?.id).toBe('handover');
  expect(commands).toEqual([
    'POST /containers/paws-patroni1-1/stop',
    expect.stringContaining('POST /switchover {"leader":"patroni2","candidate":"patroni3"}   # '),
    'POST /containers/paws-patroni2-1/stop',
  ]);
});

test('stopping a second etcd member warns of quorum loss and its effect on Patroni', async () => {
  const single = await previewOf('stop', ['etcd1']);
  expect(single.effects).toMatchSnapshot('one member');
  const two = await previewOf('stop', ['etcd1', 'etcd3']);
  expect(two.effects[0]).toMatchSnapshot('two members');
  expect(choiceIds(two)).toEqual(['leave', 'anyway']);
  // Members restart one by one, so two are never down at the same time.
  expect(choiceIds(await previewOf('restart', ['etcd1', 'etcd3']))).toEqual(['go']);
});

test('with one etcd member down, restarting another warns of temporary quorum loss', async () => {
  const { effects, choices } = await previewOf('restart', ['etcd1'], withChanges(healthySnapshot(), stopped('etcd3')));
  expect(effects).toMatchSnapshot();
  expect(choices[0]?.id).toBe('leave');
});

test('restarting the Redis master shows the downtime and data loss that a planned switchover avoids', async () => {
  const preview = await previewOf('restart', ['redis1']);
  expect(preview.effects[0]).toMatchSnapshot();
  expect(preview.choices[0]?.id).toBe('handover');
});

test('pausing two of three Sentinels warns that failover would be impossible', async () => {
  const { effects, choices } = await previewOf('pause', ['sentinel1', 'sentinel2']);
  expect(effects[0]).toMatchSnapshot();
  expect(choices[0]?.id).toBe('leave');
});

test('stopping a container that is not a member only warns that its service stops', async () => {
  const { effects, choices } = await previewOf('stop', ['backend']);
  expect(effects).toMatchSnapshot();
  expect(choices).toEqual([{ id: 'go', label: 'stop' }]);
});
