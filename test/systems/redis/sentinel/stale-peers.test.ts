import { expect, test } from 'vitest';
import { assessSnapshot } from '../../../../source/stack/assess.ts';
import { voteRules } from '../../../../source/systems/redis/sentinel/diagnosis/votes.ts';
import { ruleInputOf } from '../../../helpers/rules.ts';
import { healthySnapshot, type Modifier, stopped, withChanges, withMemberStatus } from '../../../helpers/snapshots.ts';

const remembers = (count: number, { network = '172.28.4', sdown = true } = {}): Modifier =>
  withMemberStatus('sentinel', 'sentinel2', ({ masters }) => {
    const peers = Array.from({ length: count }, (_, index) => ({
      address: `${network}.${50 + index}:26379`,
      flags: [],
      sdown,
    }));
    return { masters: masters.map((master) => ({ ...master, sentinels: [...master.sentinels, ...peers] })) };
  });
const reasonsWith = (...changes: readonly Modifier[]) =>
  assessSnapshot(withChanges(healthySnapshot(), ...changes)).verdict.reasons;

test('replaced Sentinels explain the lost quorum, and those that count correctly are not blamed', () => {
  expect(reasonsWith(remembers(4))).toMatchObject([
    { code: 'sentinel.stale-peers', level: 'degraded', text: expect.stringMatching(/^sentinel2 .* 4 Sentinels/) },
    { code: 'sentinel.no-quorum', cause: { code: 'sentinel.stale-peers' } },
  ]);
});

test('without a master and a quorum, the fix forces a failover', () => {
  const master = assessSnapshot(healthySnapshot()).redis?.master ?? '';
  const reasons = reasonsWith(remembers(4), stopped(master), stopped('sentinel1'));
  expect(reasons.find(({ code }) => code === 'redis.leader-down')?.fix).toMatch(
    /on sentinel2.*\nSENTINEL FAILOVER \S+$/,
  );
});

test.each([
  ['a stopped Sentinel', stopped('sentinel1')],
  ['a peer that answers', remembers(2, { sdown: false })],
  ['a peer in another network', remembers(2, { network: '192.0.2' })],
])('%s may still exist', (_, change) => {
  expect(reasonsWith(change).map(({ code }) => code)).not.toContain('sentinel.stale-peers');
});

test('the doctor does not adjust the quorum to Sentinels that are gone', () => {
  const findings = (change: Modifier) =>
    voteRules.flatMap((rule) => rule.find?.(ruleInputOf('sentinel', change(healthySnapshot()))));
  expect(findings(remembers(4, { sdown: false }))).not.toEqual([]);
  expect(findings(remembers(4))).toEqual([]);
});
