import { expect, onTestFinished, test, vi } from 'vitest';
import { dataRulesBySystem } from '../../source/guard/rules.ts';
import { findWipeRefusal } from '../../source/guard/wipe.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { fakeEngine } from '../helpers/fake-engine.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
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
  const check = vi.spyOn(rules, 'findCopyObstacle').mockResolvedValue(obstacle);
  onTestFinished(() => check.mockRestore());

  const stack = { platform: await fakeEngine([]).connect(), containers: [], access, report };
  const refusal = await findWipeRefusal([{ containers: [{ container: replica, disruption }] }], stack);
  expect(refusal).toEqual(isRefused ? expect.stringMatching(`${replica}.*${leader}.*${obstacle}`) : null);
});
