import { expect, onTestFinished, test, vi } from 'vitest';
import { dataRulesBySystem } from '../../source/guard/rules.ts';
import { checkWipes } from '../../source/guard/wipe.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { fakeEngine } from '../helpers/fake-engine.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
import { containerWith } from '../platform/containers.ts';
import { accessTo } from '../systems/fake-server.ts';

test.each([
  ['wipe', 'the login is rejected', true],
  ['wipe', null, false],
  ['suspend', 'the login is rejected', false],
] as const)('a %s of a replica with the obstacle %j is refused: %s', async (disruption, obstacle, isRefused) => {
  const report = assessSnapshot(healthySnapshot());
  const names = report.patroni?.members.map(({ name }) => name) ?? [];
  const leader = report.patroni?.leader;
  const replica = names.find((name) => name !== leader) ?? '';
  const access = names.map((name) =>
    accessTo(1, 'patroni', { member: { name, system: 'patroni', container: name, aliases: [] } }),
  );
  const rules = dataRulesBySystem.get('patroni');
  if (rules === undefined) throw new Error('Patroni has no data rules');
  const check = vi.spyOn(rules, 'checkCopy').mockResolvedValue(obstacle === null ? { unknowns: [] } : { obstacle });
  onTestFinished(() => check.mockRestore());

  const stack = { platform: await fakeEngine([]).connect(), containers: [], access, report };
  const { refusal } = await checkWipes([{ containers: [{ container: replica, disruption }] }], stack);
  expect(refusal).toEqual(isRefused ? expect.stringMatching(`${replica}.*${leader}.*${obstacle}`) : null);
});

test('only a wiped member whose leader is known is examined, with its own container and that leader', async () => {
  const report = assessSnapshot(healthySnapshot());
  const leader = report.patroni?.leader ?? '';
  const [replica = '', other = ''] =
    report.patroni?.members.map(({ name }) => name).filter((name) => name !== leader) ?? [];
  const toAccess = (system: 'patroni' | 'redis' | 'etcd', name: string, container = name) =>
    accessTo(1, system, { member: { name, system, container, aliases: [] } });
  const source = toAccess('patroni', leader);
  const wiped = toAccess('patroni', replica);
  const unlisted = toAccess('patroni', 'unlisted');
  const etcd = ['etcd1', 'etcd2', 'etcd3'].map((name) => toAccess('etcd', name));
  const access = [toAccess('redis', leader, 'namesake'), toAccess('patroni', other), source, wiped, unlisted, ...etcd];
  const containers = [other, replica].map((name) => containerWith({ container: { name } }));
  const rules = dataRulesBySystem.get('patroni');
  if (rules === undefined) throw new Error('Patroni has no data rules');
  const check = vi.spyOn(rules, 'checkCopy').mockResolvedValue({ unknowns: [] });
  onTestFinished(() => check.mockRestore());

  const platform = await fakeEngine([]).connect();
  const wipes = [replica, 'unlisted', 'etcd1'].map((container) => ({ container, disruption: 'wipe' }) as const);
  expect(await checkWipes([{ containers: wipes }], { platform, containers, access, report })).toEqual({
    refusal: null,
    doubts: [],
  });
  expect(check.mock.calls).toEqual([[{ platform, access: wiped, details: containers[1] }, source]]);
});
