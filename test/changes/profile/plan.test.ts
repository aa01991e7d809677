import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadSystemOperations } from '../../../source/changes/operable-systems.ts';
import { isChangeStillSettling } from '../../../source/changes/profile/members.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import type { ComposeFile } from '../../../source/platform/compose/compose-file.ts';
import { stackStateOf } from '../../drills/stack-state.ts';
import { parseComposeFile } from '../../helpers/compose-file.ts';
import { includedProjectWith } from '../../helpers/fake-compose.ts';
import * as h from '../../helpers/snapshots.ts';
import { planProfile, type StackFacts } from './plan-profile.ts';

const read = (text: string): ComposeFile => {
  const file = parseComposeFile(text, {});
  if (file === null) throw new Error('not a compose file');
  return file;
};
const shipped = read(readFileSync(join(import.meta.dirname, '../../../compose/compose.yaml'), 'utf8'));
const MiB = 2 ** 20;
const systems = await loadSystemOperations();

/** Builds the planner's input from a snapshot. */
function factsOf(snapshot: Snapshot, more: Partial<StackFacts> = {}): StackFacts {
  return {
    systems,
    project: includedProjectWith(shipped),
    stackState: stackStateOf(snapshot),
    containers: snapshot.containers
      .filter(({ state }) => state !== 'missing')
      .map(({ name, service, role, state }) => ({ name, service: service ?? name, role, state })),
    settings: {},
    savedMemoryUsage: {},
    availableBytes: 4_096 * MiB,
    blockers: [],
    ...more,
  };
}
const full = (shape: Parameters<typeof h.healthySnapshot>[1] = {}) => h.healthySnapshot({}, shape);
const leadersOnThirdNode = { patroniLeader: 'patroni3', syncStandbys: ['patroni2'], redisMaster: 'redis3' };
const stepsOf = (facts: StackFacts, wanted: string) =>
  planProfile(facts, wanted).steps.map(({ kind, names }) => `${kind} ${names.join(' ')}`.trim());

const clients = ['remove backend', 'remove sentinel3', 'remove sentinel2', 'remove sentinel1'];

test('a departing service that is in the way goes before the start, and a member only after the switchovers', () => {
  const facts = factsOf(h.withChanges(full(leadersOnThirdNode), h.stopped('etcd1')));
  function listOrder(service: string): readonly string[] {
    const marks = ['start etcd1', 'redis-switchover redis1 redis3', `remove ${service}`];
    const containers = facts.containers.map((row) => (row.service === 'backend' ? { ...row, role: null } : row));
    return stepsOf({ ...facts, containers, holder: service }, 'minimal').filter((step) => marks.includes(step));
  }
  expect(listOrder('backend')).toEqual(['remove backend', 'start etcd1', 'redis-switchover redis1 redis3']);
  expect(listOrder('redis3')).toEqual(['redis-switchover redis1 redis3', 'remove redis3', 'start etcd1']);
});

test('scaling down moves both leaders before anything stops, and stops the former leader before the sync standby', () => {
  const plan = planProfile(factsOf(full(leadersOnThirdNode)), 'minimal');
  expect(plan.steps.map(({ kind, names }) => `${kind} ${names.join(' ')}`.trim())).toEqual([
    'patroni-sync patroni1',
    'patroni-switchover patroni1 patroni3',
    'redis-switchover redis1 redis3',
    ...clients,
    'remove redis3',
    'remove redis2',
    'remove patroni3',
    'remove patroni2',
    'await',
  ]);
  expect(plan).toMatchObject({ from: 'full', to: 'minimal', missing: [], unknown: [] });
  expect(plan.moves).toEqual([
    { system: 'patroni', from: 'patroni3', to: 'patroni1' },
    { system: 'redis', from: 'redis3', to: 'redis1' },
  ]);
});

test('each step shows its request or command, and a temporary setting shows the value it is restored to', () => {
  const plan = planProfile(
    factsOf(full(leadersOnThirdNode), { settings: { patroni: { synchronous_node_count: 1 } } }),
    'minimal',
  );
  const literal = (kind: string) => plan.steps.find((step) => step.kind === kind)?.literal;
  expect(literal('patroni-sync')).toMatch(
    /^PATCH \/config \{"synchronous_node_count":2\}; .*PATCH \/config \{"synchronous_node_count":1\}$/,
  );
  expect(literal('patroni-switchover')).toBe('POST /switchover {"leader":"patroni3","candidate":"patroni1"}');
  expect(literal('redis-switchover')).toContain('SENTINEL FAILOVER paws');
  expect(literal('remove')).toBe('docker stop paws-backend-1; docker rm paws-backend-1');
});

test('a remaining member that is already the sync standby needs no sync step before the switchover', () => {
  const steps = stepsOf(factsOf(full({ patroniLeader: 'patroni2', syncStandbys: ['patroni1'] })), 'minimal');
  expect(steps).toContain('patroni-switchover patroni1 patroni2');
  expect(steps.filter((step) => step.startsWith('patroni-sync'))).toEqual([]);
});

test('without synchronous mode the plan has no sync standby step', () => {
  const snapshot = full({ patroniLeader: 'patroni2', syncStandbys: [], syncMode: 'off' });
  const asynchronous = h.withChanges(
    snapshot,
    ...['patroni1', 'patroni2', 'patroni3'].map((name) =>
      h.withMemberStatus('patroni', name, () => ({
        settings: { ...h.patroniSettings, synchronousMode: 'off' as const },
      })),
    ),
  );
  expect(stepsOf(factsOf(asynchronous), 'minimal').slice(0, 2)).toEqual([
    'patroni-switchover patroni1 patroni2',
    'remove backend',
  ]);
});

test('if the leaders remain, the plan only removes services, with the sync standby last', () => {
  const stays = { patroniLeader: 'patroni1', syncStandbys: ['patroni3'], redisMaster: 'redis1' };
  expect(stepsOf(factsOf(full(stays)), 'backend')).toEqual([
    ...clients.slice(1),
    'remove redis3',
    'remove redis2',
    'remove patroni2',
    'remove patroni3',
    'await',
  ]);
});

test('scaling up starts the missing services and leaves running ones untouched', () => {
  const plan = planProfile(factsOf(h.healthySnapshot({ profile: 'minimal' })), 'full');
  expect(plan.steps.map(({ kind }) => kind)).toEqual(['start', 'await']);
  expect(plan.steps[0]?.literal).toMatch(
    /^docker compose -p paws .*--no-recreate patroni2 patroni3 redis2 redis3 sentinel1 sentinel2 sentinel3 backend$/,
  );
  expect(plan.moves).toEqual([]);
  expect(plan.effects).toContainEqual(expect.stringContaining('no downtime'));
});

test('the plan for the active profile is empty', () => {
  expect(planProfile(factsOf(full()), 'full')).toMatchObject({ from: 'full', steps: [], missing: [] });
});

test('a change interrupted after the switchovers plans only the remaining steps', () => {
  const moved = full({ patroniLeader: 'patroni1', syncStandbys: ['patroni2'] });
  const containers = moved.containers.filter(({ role }) => role !== 'sentinel' && role !== 'backend');
  const facts = factsOf({ ...moved, containers, sentinel: null });
  expect(stepsOf(facts, 'minimal')).toEqual([
    'remove redis3',
    'remove redis2',
    'remove patroni3',
    'remove patroni2',
    'await',
  ]);
});

test('a stopped container is started if it is in the profile, and removed if it is not', () => {
  const snapshot = h.withChanges(
    full({ patroniLeader: 'patroni1', syncStandbys: ['patroni2'] }),
    h.stopped('redis2'),
    h.stopped('etcd3'),
  );
  expect(stepsOf(factsOf(snapshot), 'full')).toEqual(['start etcd3 redis2', 'await']);
  const down = stepsOf(factsOf(snapshot), 'minimal');
  expect(down[0]).toBe('start etcd3');
  expect(down).toContain('remove redis2');
});

test('a stopped member that remains is started and then takes over', () => {
  const snapshot = h.withChanges(full(leadersOnThirdNode), h.stopped('redis1'));
  expect(stepsOf(factsOf(snapshot), 'minimal').slice(0, 4)).toEqual([
    'start redis1',
    'patroni-sync patroni1',
    'patroni-switchover patroni1 patroni3',
    'redis-switchover redis1 redis3',
  ]);
});

test('the stack counts as settling while it has more sync standbys than configured', () => {
  const two = factsOf(full({ patroniLeader: 'patroni3', syncStandbys: ['patroni1', 'patroni2'] }));
  expect([
    isChangeStillSettling(two),
    isChangeStillSettling({ ...two, settings: { patroni: { synchronous_node_count: 2 } } }),
    isChangeStillSettling(factsOf(full())),
  ]).toEqual([true, false, false]);
});

test('memory needs come from measurements or else limits, and removed services free their current usage', () => {
  const up = factsOf(h.healthySnapshot({ profile: 'backend' }));
  const coming = ['patroni2', 'patroni3', 'redis2', 'redis3', 'sentinel1', 'sentinel2', 'sentinel3'];
  expect(planProfile(up, 'full').memory).toMatchObject({
    needsBytes: (2 * 384 + 2 * 128 + 3 * 64) * MiB,
    measured: false,
  });
  const savedMemoryUsage = Object.fromEntries(coming.map((name) => [name, 30 * MiB]));
  expect(planProfile({ ...up, savedMemoryUsage }, 'full').memory).toEqual({
    needsBytes: 7 * 30 * MiB,
    freesBytes: 0,
    measured: true,
    availableBytes: 4_096 * MiB,
  });
  const tight = planProfile({ ...up, savedMemoryUsage, availableBytes: 100 * MiB }, 'full');
  expect(tight.effects).toContainEqual(expect.stringMatching(/210M.*more than/));
  const tighter = planProfile({ ...up, savedMemoryUsage, availableBytes: 90 * MiB }, 'full');
  expect(tighter.effects).toEqual(tight.effects);
  const backend = full().containers.find(({ service }) => service === 'backend')?.usage.value?.memoryBytes;
  const down = planProfile(factsOf(h.healthySnapshot({ profile: 'backend' })), 'minimal').memory;
  expect(down).toMatchObject({ needsBytes: 0, freesBytes: backend, measured: true });
});

test('scaling down gives no memory warning, even when no memory is available', () => {
  const effectsWith = (availableBytes: number) => planProfile(factsOf(full(), { availableBytes }), 'minimal').effects;
  expect(effectsWith(0)).toEqual(effectsWith(4_096 * MiB));
});

const busy = { blockers: [{ code: 'precondition.busy', message: 'run paws-top heal' } as const] };
test.each([
  ['a fault in the journal', full(), busy, 'busy', /paws-top heal/],
  [
    'an unresponsive member that remains',
    h.withChanges(full(), h.silent('etcd1')),
    {},
    'member-unresponsive',
    /^etcd1 /,
  ],
  ['a missing leader', h.withChanges(full(), h.noLeader), {}, 'cannot-remove-members', /Patroni.*no leader/],
  [
    'a lack of Sentinels',
    { ...full(leadersOnThirdNode), sentinel: null },
    {},
    'cannot-remove-members',
    /redis3.*no Sentinel/,
  ],
] as const)('%s blocks a change to a smaller profile', (_, snapshot, more, code, values) => {
  const { missing, missingCodes } = planProfile(factsOf(snapshot, more), 'minimal');
  const blockers = missing.map((message, index) => [missingCodes[index], message]);
  expect(blockers).toContainEqual([`precondition.${code}`, expect.stringMatching(values)]);
});

test('a stack that is down is started, and a paused member is resumed', () => {
  const down = factsOf(full(), { stackState: null, containers: [] });
  expect(stepsOf(down, 'minimal')).toEqual(['start etcd1 etcd2 etcd3 patroni1 redis1', 'await']);
  expect(stepsOf(factsOf(h.withChanges(full(), h.paused('redis2'))), 'full')).toEqual(['start redis2', 'await']);
});

const foreign = read(`
services:
  web: { image: web }
  worker: { image: worker, profiles: [work] }
  shell: { image: shell, profiles: [debug] }
`);

test('with a third-party compose file, the Compose steps are planned and unknown effects are reported', () => {
  const containers = ['web', 'worker'].map((service) => ({
    name: `x-${service}-1`,
    service,
    role: null,
    state: 'running' as const,
  }));
  const project = { ...includedProjectWith(foreign), name: 'x', isShipped: false };
  const plan = planProfile(factsOf(full(), { project, containers, stackState: null }), 'debug');
  expect(plan.steps.map(({ kind, names }) => `${kind} ${names.join(' ')}`.trim())).toEqual([
    'start shell',
    'await',
    'remove worker',
  ]);
  expect(plan).toMatchObject({ from: 'work', missing: [] });
  expect(plan.unknown).toEqual([
    expect.stringContaining('etcd, Patroni, Redis or PostgreSQL'),
    expect.stringMatching(/^worker /),
  ]);
  const fresh = planProfile(factsOf(full(), { project, containers: [], stackState: null }), 'work');
  expect(fresh).toMatchObject({ from: null, missing: [], steps: [{ kind: 'start', names: ['web', 'worker'] }, {}] });
});

test('in strict synchronous mode, a plan that leaves only one member is refused', () => {
  const strict = factsOf(full(), { settings: { patroni: { synchronous_mode_strict: true } } });
  expect(planProfile(strict, 'minimal').missing).toEqual([expect.stringMatching(/patroni1.*synchronous_mode_strict/)]);
  expect(planProfile(strict, 'full').missing).toEqual([]);
});

test('a plan that would cost etcd its quorum is refused, since stopped members still count', () => {
  const smaller = read(
    readFileSync(join(import.meta.dirname, '../../../compose/compose.yaml'), 'utf8').replace(
      /hostname: etcd[23]/g,
      '$&\n    profiles: [full]',
    ),
  );
  const plan = planProfile(factsOf(full(), { project: includedProjectWith(smaller) }), 'minimal');
  expect(plan.missing).toEqual([expect.stringMatching(/2 of its 3 .*etcd1.*keep more/)]);
});

test('remaining Sentinels are reset after Redis nodes are removed', () => {
  const everywhere = read(
    readFileSync(join(import.meta.dirname, '../../../compose/compose.yaml'), 'utf8').replace(
      /(command: \[\/etc\/paws\/sentinel\/start\]\n {2}profiles: )\[full, proxy\]/,
      '$1[minimal, backend, full, proxy]',
    ),
  );
  const project = includedProjectWith(everywhere);
  const steps = stepsOf(
    factsOf(full({ patroniLeader: 'patroni1', syncStandbys: ['patroni2'] }), { project }),
    'minimal',
  );
  expect(steps.at(-2)).toBe('sentinel-reset sentinel1 sentinel2 sentinel3');
  expect(steps.indexOf('remove redis2')).toBeLessThan(steps.length - 2);
});

test.each([-1, '0'])('a member with failover_priority %j does not take over', (priority) => {
  const tag = h.withMemberStatus('patroni', 'patroni1', () => ({ tags: { failover_priority: priority } }));
  const plan = planProfile(factsOf(tag(full(leadersOnThirdNode))), 'minimal');
  expect(plan.missing).toContainEqual(expect.stringContaining('no remaining member can take over'));
});

test('the dialog warns when services go, but not when they only start', () => {
  const down = planProfile(factsOf(full()), 'minimal').dialog;
  expect(down?.losses).toContain('backend will no longer be available');
  expect(down?.table?.rows).toContainEqual(expect.objectContaining({ service: 'backend', action: 'stop, remove' }));
  expect(planProfile(factsOf(h.healthySnapshot({ profile: 'minimal' })), 'full').dialog?.losses).toEqual([]);
});
