import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { drawTopology } from '../../../source/stack/topology/draw.ts';
import { topologyOf } from '../../../source/stack/topology/topology.ts';
import { spansWidth } from '../../../source/text/spans.ts';
import { createTheme } from '../../../source/text/theme.ts';
import { pgbouncerMember } from '../../helpers/proxies.ts';
import { healthySnapshot, silent, stopped, withChanges } from '../../helpers/snapshots.ts';
import { behindProxies, situations } from './situations.ts';

const groupsOf = (snapshot: Snapshot) => topologyOf({ snapshot, report: assessSnapshot(snapshot) });
const draw = (snapshot: Snapshot, columns: number, lines: number): string[] =>
  drawTopology(groupsOf(snapshot), columns, lines).map((line) => line.map(({ text }) => text).join(''));

/** Summarises what a reader must be able to tell: who leads, what is broken, and where writes fail. */
function factsOf(snapshot: Snapshot) {
  const groups = groupsOf(snapshot);
  const members = groups.flatMap((group) => [group, ...group.coordinators]).flatMap((cluster) => cluster.members);
  const links = groups.flatMap(({ routes, replication }) => [...routes, ...replication]);
  return {
    leaders: groups.flatMap((group) => group.members.filter(({ isLeader }) => isLeader).map(({ name }) => name)),
    down: members.filter(({ level }) => level === 'down').map(({ name }) => name),
    links: links.filter(({ state }) => state !== 'ok').map(({ state, to }) => `${state} ${to.split(':')[1]}`),
    failing: groups.filter(({ level }) => level !== 'ok').map(({ system }) => system),
  };
}

const fine = { leaders: ['patroni2', 'redis1'], down: [], links: [], failing: [] };
const leaderless = {
  leaders: ['redis1'],
  down: ['patroni2'],
  links: ['broken patroni1', 'broken patroni3'],
  failing: ['patroni'],
};

test.each([
  ['healthy', fine],
  ['behind proxies', fine],
  ['killed leader', leaderless],
  ['no leader behind proxies', leaderless],
  ['wrong route', { ...fine, links: ['wrong patroni1'], failing: ['patroni'] }],
  ['broken link', { ...fine, links: ['broken redis3'] }],
  ['stranded client', { ...fine, links: ['wrong patroni1'] }],
  ['two masters', { ...fine, leaders: ['patroni2', 'redis1', 'redis3'], down: ['redis3'], failing: ['redis'] }],
  ['two primaries', { ...fine, leaders: ['patroni2', 'patroni3', 'redis1'], down: ['patroni3'], failing: ['patroni'] }],
  ['no quorum', { ...fine, down: ['etcd1', 'etcd2'] }],
  ['cascading standby', { ...fine, leaders: ['db1'] }],
] as const)('the topology has the right leaders, failures and links: %s', (name, expected) => {
  expect(factsOf(situations[name])).toEqual(expected);
});

test('writes fail if the only proxy that clients use is paused, although the leader accepts them', () => {
  const paused = { ...behindProxies('patroni2'), pgbouncer: [pgbouncerMember({ host: 'haproxy' }, { paused: true })] };
  expect(factsOf(paused)).toEqual({ ...fine, failing: ['patroni'] });
});

test('a proxy that leads to no known member, and an etcd without Patroni, are groups of their own', () => {
  const snapshot = { ...healthySnapshot({}, { patroni: 0 }), patroni: null, pgbouncer: [pgbouncerMember()] };
  expect(groupsOf(snapshot).map(({ system }) => system)).toEqual(['redis', 'etcd', 'pgbouncer']);
});

test('a pooler with only an unused wildcard database keeps its place, and has no route', () => {
  const busy = behindProxies('patroni2');
  const idle = { ...busy, pgbouncer: [pgbouncerMember({}, { databases: [], pools: [], open: {} })] };
  const tiersOf = (snapshot: Snapshot) => groupsOf(snapshot).map(({ tiers }) => tiers.flat().map(({ key }) => key));
  expect(tiersOf(idle)).toEqual(tiersOf(busy));
  expect(groupsOf(idle)[0]?.routes.filter(({ from }) => from === 'pgbouncer:pgbouncer')).toEqual([]);
  expect(factsOf(idle)).toEqual(fine);
});

test('a cascading standby is linked to its own upstream', () => {
  const links = groupsOf(situations['cascading standby'])[0]?.replication.map(({ from, to }) => [from, to]);
  expect(links).toEqual([
    ['postgres:db1', 'postgres:db2'],
    ['postgres:db2', 'postgres:db3'],
  ]);
});

test.each([
  [116, 35],
  [78, 20],
])('members keep their place through a failover at %i×%i', (columns, lines) => {
  const after = healthySnapshot({}, { patroniLeader: 'patroni1', syncStandbys: ['patroni3'] });
  const places = [
    situations['behind proxies'],
    situations['no leader behind proxies'],
    behindProxies('patroni1', after),
  ].map((snapshot) => {
    const drawn = draw(snapshot, columns, lines);
    const row = drawn.findIndex((line) => line.includes('patroni3'));
    return [row, drawn[row]?.indexOf('patroni1'), drawn[row]?.indexOf('patroni3')];
  });
  expect(places).toEqual([places[0], places[0], places[0]]);
});

test('with 30 members, a small terminal still shows the leaders and the failed member', () => {
  const large = withChanges(healthySnapshot({}, { patroni: 15, redis: 15 }), stopped('patroni12'));
  const drawn = draw(large, 78, 20);
  expect(drawn.length).toBeLessThanOrEqual(20);
  for (const name of ['patroni2 ★', '✖ patroni12', 'redis1 ★']) expect(drawn.join('\n')).toContain(name);
});

test('no line is too wide, and every character has an ASCII substitute', async () => {
  const { encode } = createTheme({ LANG: 'C' });
  const inputs = [
    fc.constantFrom(...Object.values(situations)),
    fc.integer({ min: 58, max: 200 }),
    fc.integer({ min: 5, max: 60 }),
  ] as const;
  await fc.assert(
    fc.property(...inputs, (snapshot, columns, lines) => {
      for (const line of drawTopology(groupsOf(snapshot), columns, lines)) {
        expect(spansWidth(line)).toBeLessThanOrEqual(columns);
        expect(encode(line.map(({ text }) => text).join(''))).not.toContain('?');
      }
    }),
  );
});

test('control characters in a name are not drawn', () => {
  const [client] = situations['stranded client'].stranded;
  const snapshot = { ...situations.healthy, stranded: client && [{ ...client, client: 'a\x1b[2Jb\n' }] };
  expect(draw(snapshot as Snapshot, 116, 35).join('')).not.toMatch(/\p{Control}/u);
});

test('the diagrams match the golden file', async () => {
  const names = [
    'behind proxies',
    'no leader behind proxies',
    'wrong route',
    'stranded client',
    'two masters',
    'cascading standby',
    'two hosts',
  ] as const;
  const sizes = [
    [116, 35],
    [78, 20],
    [58, 11],
  ] as const;
  const drawn = names.flatMap((name) =>
    sizes.map(([columns, lines]) =>
      [
        `── ${name}, ${columns}×${lines}`,
        ...draw(situations[name], columns, lines).map((line) => line.trimEnd()),
        '',
      ].join('\n'),
    ),
  );
  await expect(drawn.join('\n')).toMatchFileSnapshot('../../golden/topology.txt');
});

test.each(['etcd', 'sentinel'])('the quorum of %s is unknown while its members are silent', (system) => {
  function listFacts(change: typeof stopped): readonly string[] {
    const snapshot = withChanges(healthySnapshot(), ...[1, 2, 3].map((number) => change(`${system}${number}`)));
    return groupsOf(snapshot).flatMap(({ coordinators }) => coordinators.flatMap(({ facts }) => facts));
  }
  expect(listFacts(silent)).toContain('quorum unknown');
  expect(listFacts(stopped)).toContain('no quorum 0/3');
});
