import { expect, test } from 'vitest';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { findLastingData, loneVoterRule } from '../../../source/systems/etcd/diagnosis/lone-voter.ts';
import type { MemberConfig } from '../../../source/systems/find/discovery-types.ts';
import { ruleInputOf } from '../../helpers/rules.ts';
import * as h from '../../helpers/snapshots.ts';

const peerUrl = 'http://10.9.9.9:2380';

function addVoter(name: string) {
  const added = { memberId: 'abc', name, learner: false, clientUrls: [], peerUrls: [peerUrl] };
  const withoutQuorum = h.withMemberStatus('etcd', 'etcd1', ({ roster }) => ({
    leaderId: null,
    roster: [...(roster ?? []), added],
  }));
  const snapshot = h.withChanges(h.healthySnapshot({}, { etcd: 1 }), withoutQuorum);
  const findings = assessSnapshot(snapshot).verdict.reasons.filter(({ system }) => system === 'etcd');
  return { snapshot, findings, roots: findings.filter(({ cause }) => cause === undefined) };
}

test.each([
  ['', '--initial-cluster-state existing', true],
  ['etcd9', 'its data', false],
])('the voter "%s" without a container is the one cause, and its fix needs no quorum', async (name, how, isForced) => {
  const { snapshot, findings, roots } = addVoter(name);
  expect(findings.map(({ code }) => code)).toContain('etcd.no-quorum');
  expect(roots).toMatchObject([
    { code: 'etcd.unknown-voter', fix: expect.stringContaining(`${peerUrl}, with ${how}`) },
  ]);
  expect(roots[0]?.fix).not.toContain('etcdctl');

  // A voter that has run may have newer keys.
  const input = ruleInputOf('etcd', snapshot, { 'etcd.data': { data: 'on-host', hasConfigFile: false } });
  const causes = loneVoterRule.find?.({ ...input, problems: roots }) ?? [];
  expect(causes.some(({ risk }) => risk !== undefined)).toBe(isForced);
});

test.each([
  ['a volume', [['/data', 'volume']], '/project', true],
  ['the container', [['/other', 'volume']], '/project', false],
  [
    'a tmpfs above a volume',
    [
      ['/data', 'volume'],
      ['/data/etcd', 'tmpfs'],
    ],
    '/project',
    false,
  ],
  ['a volume that Compose does not manage', [['/data', 'volume']], undefined, false],
])('whether data in %s survives a new flag', (_, pairs, folder, survives) => {
  const mounts = pairs.map(([destination, type]) => ({ destination, type }));
  const details = { container: { name: 'etcd-1', service: 'etcd' }, mounts, origin: { folder } };
  const config = { args: ['--data-dir', '/data/etcd'], env: {}, file: null } as unknown as MemberConfig;
  expect(findLastingData(details as unknown as ContainerDetails, config) !== null).toBe(survives);
});
