import { expect, test } from 'vitest';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { voteRules } from '../../source/systems/redis/sentinel/diagnosis/votes.ts';
import { ruleInputOf } from '../helpers/rules.ts';
import * as h from '../helpers/snapshots.ts';

const sentinels = ['sentinel1', 'sentinel2', 'sentinel3'];
const assess = (...changes: readonly h.Modifier[]) => assessSnapshot(h.withChanges(h.healthySnapshot(), ...changes));
const findMasterDown = (...changes: readonly h.Modifier[]) =>
  assess(h.stopped('redis1'), ...changes).verdict.reasons.find(({ code }) => code === 'redis.leader-down');

const twins = sentinels.map((name) =>
  h.withMemberStatus('sentinel', name, ({ masters }) => ({
    myId: 'a',
    masters: masters.map((master) => ({ ...master, sentinels: [] })),
  })),
);

test('a shared id is the only cause, and the doctor gives no advice on the quorum', () => {
  const snapshot = h.withChanges(h.healthySnapshot(), ...twins);
  const report = assessSnapshot(snapshot);
  expect(report.verdict.reasons.filter(({ cause }) => !cause)).toMatchObject([{ code: 'sentinel.duplicate-id' }]);
  expect(voteRules.flatMap((rule) => rule.find?.(ruleInputOf('sentinel', snapshot)))).toEqual([]);
});

test('Sentinels that ignore each other are not told to force a failover', () => {
  expect(findMasterDown(...twins)?.fix).toContain('myid');
  expect(findMasterDown(...twins)?.risk).toBeUndefined();
});

test('a failover is forced only if a replica can be promoted', () => {
  const alone = [h.stopped('sentinel1'), h.stopped('sentinel2')];
  const excluded = ['redis2', 'redis3'].map((name) =>
    h.withMemberStatus('redis', name, () => ({ neverMaster: true as const })),
  );
  expect(findMasterDown(...alone)?.risk).toBeDefined();
  expect(findMasterDown(...alone, ...excluded)?.risk).toBeUndefined();
  expect(findMasterDown(...alone, ...excluded)?.fix).toContain('replica-priority');
});

test.each([
  ['127.0.0.1:26379', false, 'shop', true],
  ['127.0.0.1:26379', false, 'host', false],
  ['192.0.2.1:26379', true, 'shop', true],
  ['192.0.2.1:26379', false, 'shop', false],
  ['192.0.2.1:26380', true, 'shop', false],
  ['192.0.2.1:26381', true, 'shop', true],
  ['127.0.0.1:26380', false, 'shop', true],
  ['sentinel2:26379', true, 'shop', false],
])(
  'a Sentinel at %s (down: %s) in the network %s announces a wrong address: %s',
  (address, sdown, network, isWrong) => {
    const ports = [
      { hostIp: null, hostPort: 26380, port: 26379 },
      { hostIp: '127.0.0.1', hostPort: 26381, port: 26379 },
    ];
    const { verdict } = assess(
      ...sentinels.map((name) => h.withContainerFields(name, { network })),
      h.withContainerFields('sentinel2', { ports }),
      h.withMemberStatus('sentinel', 'sentinel2', () => ({ myId: 'b' })),
      h.withMemberStatus('sentinel', 'sentinel1', ({ masters }) => ({
        masters: masters.map((master) => ({
          ...master,
          sentinels: master.sentinels.with(0, { id: 'b', address, sdown, flags: [] }),
        })),
      })),
    );
    expect(verdict.reasons.some(({ code }) => code === 'sentinel.advertised-address')).toBe(isWrong);
  },
);

test("an etcd member on a copy of another's data has no vote", () => {
  const { verdict, etcd } = assess(h.withMemberStatus('etcd', 'etcd3', () => ({ memberId: h.etcdId('etcd1') })));
  expect(verdict.reasons).toMatchObject([{ code: 'etcd.duplicate-id', member: 'etcd3' }]);
  expect(etcd?.quorum).toMatchObject({ size: 3, healthy: 2, canLose: 0 });
});

test('a Sentinel that lists itself explains why the others know fewer peers', () => {
  const { verdict } = assess(
    h.withMemberStatus('sentinel', 'sentinel1', ({ masters, myId }) => {
      const self = { id: myId, address: 'sentinel1:26379', sdown: false, flags: [] };
      return { masters: masters.map((master) => ({ ...master, sentinels: [...master.sentinels, self] })) };
    }),
  );
  expect(verdict.reasons.filter(({ cause }) => !cause)).toMatchObject([{ code: 'sentinel.counts-itself' }]);
});
