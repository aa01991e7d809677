import { expect, test } from 'vitest';
import { createKnownProblemCheck } from '../../../source/evidence/inspect.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { withPeerHints } from '../../../source/systems/find/stores.ts';
import { details } from '../../helpers/fake-engine.ts';
import { primary, snapshotOf, stopped } from './servers.ts';

type Services = Record<string, Record<string, string>>;
const running: Services = { a: { POSTGRES_DB: 'shop' }, b: { POSTGRES_DB: 'users' } };

test.each<[string, Services, string[]]>([
  ['another database', { c: { POSTGRES_DB: 'mail' } }, ['a ok', 'b ok', 'c down']],
  ['one that names its primary', { c: { POSTGRES_DB: 'unused', PRIMARY_HOST: 'b' } }, ['a ok', 'b,c degraded']],
  ['one with the database of the second', { c: { POSTGRES_DB: 'users' } }, ['a ok', 'b,c degraded']],
  ['a whole cluster', { c: { POSTGRES_DB: 'mail' }, d: { PRIMARY_HOST: 'c' } }, ['a ok', 'b ok', 'c,d down']],
  ['a standby with unused variables', { replica: { POSTGRES_DB: 'unused' } }, ['a,replica degraded', 'b ok']],
  ['one without settings', { c: {} }, ['a,c degraded', 'b ok']],
])('a stopped server that has never answered is placed by its settings: %s', (_, services, expected) => {
  const unseen = Object.keys(services).map((name) => stopped({ name, status: null }));
  const snapshot = snapshotOf(primary('a'), primary('b', { systemId: '8' }), ...unseen);
  const containers = Object.entries({ ...running, ...services }).map(([name, env]) => ({
    ...details(name, name in running ? 'running' : 'exited'),
    env,
  }));
  const members = (snapshot.postgres ?? []).map((member) => ({ ...member, system: 'postgres' as const }));
  const postgres = members.map((member) => ({ ...member, ...withPeerHints(member, members, containers) }));

  const { clusters = [] } = assessSnapshot({ ...snapshot, postgres });
  expect(clusters.map((cluster) => `${cluster.members.map(({ name }) => name)} ${cluster.verdict}`)).toEqual(expected);
});

test('a cluster that is down does not keep another from being inspected', () => {
  const report = assessSnapshot(snapshotOf(primary('a'), stopped(primary('b', { systemId: '8' }))));
  const hasKnownProblem = createKnownProblemCheck(report);
  expect(['a', 'b'].map((name) => hasKnownProblem('postgres', name))).toEqual([false, true]);
});
