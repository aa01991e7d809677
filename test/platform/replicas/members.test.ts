import { expect, test } from 'vitest';
import { serviceActions } from '../../../source/actions/changes/project.ts';
import { resolveDrillTargets } from '../../../source/drills/plan/targets.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { eventsBetween } from '../../../source/stack/differences.ts';
import { listNetworkMemberAddresses } from '../../../source/systems/clients/connection-strings.ts';
import { discoverTopology } from '../../../source/systems/find/discovery.ts';
import { fakeActionDependencies, serviceTarget, stateFromSnapshot } from '../../actions/fake-dependencies.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';
import { fakeEngine } from '../../helpers/fake-engine.ts';
import { healthySnapshot } from '../../helpers/snapshots.ts';
import { containerWith, labelled } from '../containers.ts';

/** Returns a snapshot in which redis1 to redis3 are the replicas cache-1 to cache-3 of one scaled service. */
function scaled(): Snapshot {
  const snapshot = healthySnapshot();
  const rename = (name: string): string => name.replace('redis', 'cache-');
  return {
    ...snapshot,
    containers: snapshot.containers.map((row) =>
      row.role === 'redis' ? { ...row, service: 'cache', replica: rename(row.service ?? '') } : row,
    ),
    redis: snapshot.redis?.map((member) => ({ ...member, name: member.container })) ?? null,
  };
}

test('a drill finds a scaled member by its name and by its container', () => {
  for (const member of ['cache-2', 'paws-redis2-1']) {
    expect(resolveDrillTargets({ member }, stateFromSnapshot(scaled()))).toMatchObject([
      { name: 'paws-redis2-1', container: 'paws-redis2-1' },
    ]);
  }
});

test('renaming the master does not count as a failover', () => {
  const { known } = eventsBetween(null, assessSnapshot(healthySnapshot()), 0);
  expect(eventsBetween(known, assessSnapshot(scaled()), 1).events).toEqual([]);
});

test('recreating one replica names the others that Compose recreates with it, and Enter cancels', async () => {
  const containers = ['1', '2', '3'].map((number) =>
    containerWith({
      ...labelled({ 'com.docker.compose.container-number': number }),
      container: { name: `paws-redis${number}-1`, service: 'cache' },
    }),
  );
  const composeFile = parseComposeFile('services: { cache: { image: redis } }', {});
  const { dependencies, runContext } = fakeActionDependencies(scaled(), { containers, composeFile });
  const target = { ...serviceTarget('redis2'), name: 'cache-2', member: 'paws-redis2-1' };
  const preview = await serviceActions
    .find(({ id }) => id === 'container.recreate')
    ?.preview({ ...runContext([target]), dependencies });
  expect(preview?.effects.join()).toMatch(/paws-redis1-1, paws-redis2-1 and paws-redis3-1/);
  expect(preview?.choices[0]?.id).toBe('leave');
});

test('connection strings for the network name each replica of a scaled etcd', async () => {
  const containers = ['1', '2'].map((number) =>
    containerWith({
      argv: ['etcd'],
      ...labelled({ 'com.docker.compose.container-number': number }),
      container: { id: number, name: `p-etcd-${number}`, service: 'etcd', project: 'p' },
    }),
  );
  const { access } = await discoverTopology(await fakeEngine(containers).connect(), containers, { project: 'p' });
  expect(listNetworkMemberAddresses(access, { access, containers }, 2_379)).toEqual([
    { name: 'p-etcd-1', host: 'p-etcd-1', port: 2_379 },
    { name: 'p-etcd-2', host: 'p-etcd-2', port: 2_379 },
  ]);
});
