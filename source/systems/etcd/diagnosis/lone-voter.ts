/**
 * Advises on a one-member cluster to which a second voter was added, but never started. The cluster has no quorum until
 * the new voter starts, so `member remove` cannot undo the addition. The way out is `--force-new-cluster`.
 */
import { posix } from 'node:path';
import { isWithinFolder } from '../../../platform/storage.ts';
import { etcdRiskyFixes, type LoneVoter } from '../../advice/risky-fixes/etcd.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import type { MemberFact } from '../../contract/diagnosis/facts.ts';
import type { Rule } from '../../contract/diagnosis/rule.ts';
import { readMemberConfig } from '../../find/config.ts';
import type { MemberConfig } from '../../find/discovery-types.ts';
import { configFileOf, etcdDiscovery, etcdSetting } from '../discovery.ts';

export const loneVoterRule: Rule<'etcd'> = {
  when: 'trouble',
  explains: ['etcd.unknown-voter'],
  find({ members, problems, read }) {
    const [member, ...peers] = members;
    if (!member?.isResponding || peers.length > 0) return [];

    const { name, status: value } = member;
    // The cause applies only to a voter that has no leader.
    if (value === null || value.learner || value.leaderId !== null) return [];

    // Continue only if the one other member has never started, which its empty name shows. A member that has started
    // may have newer keys, or may still be running.
    const others = (value.roster ?? []).filter(({ memberId }) => memberId !== value.memberId);
    const [problem] = problems;
    if (problem?.fix === undefined || others.length !== 1 || others[0]?.name !== '') return [];

    const location = read(dataLocation, member);
    if (location === null) return [];

    const advice = etcdRiskyFixes.forceNewCluster.advise({ member: name, start: problem.fix, ...location });
    return [{ code: problem.code, text: problem.text, ...advice }];
  },
};

const dataLocation: MemberFact<Pick<LoneVoter, 'data' | 'hasConfigFile'>> = {
  name: 'etcd.data',
  describe: (member) => `where ${member} keeps its data`,
  async read({ platform, details }) {
    if (details === null) return { data: 'on-host', hasConfigFile: false };
    const config = await readMemberConfig(platform, details, etcdDiscovery);
    return { data: findLastingData(details, config), hasConfigFile: configFileOf(config) !== null };
  },
};

/**
 * Locates the data directory if it survives adding `--force-new-cluster`; otherwise returns null. Adding a flag
 * recreates the container, and Compose carries over only its mounts, including anonymous volumes.
 */
export function findLastingData(
  { container, mounts = [], origin }: NonNullable<ExaminedMember['details']>,
  config: MemberConfig,
): LoneVoter['data'] {
  const directory = etcdSetting(config, 'data-dir');
  // The advice edits a Compose file, so it needs a service of the user's own. Its backup copies a single directory,
  // which must have an absolute path and include the write-ahead log.
  const isUsersService = origin.folder !== undefined && !origin.isShipped;
  if (directory === null || container.service === null || !isUsersService) return null;
  if (!posix.isAbsolute(directory) || etcdSetting(config, 'wal-dir') !== null) return null;

  // The mounts are sorted, so the last one that holds the directory hides the others.
  const mount = mounts.findLast(({ destination }) => isWithinFolder(directory, destination));
  const isLasting = mount?.type === 'volume' || mount?.type === 'bind';
  return isLasting ? { container: container.name, service: container.service, directory } : null;
}
