import { stringOrEmpty } from '../../kit/fields.ts';
import {
  type EntryPoint,
  type FailoverObstacle,
  probeFailed,
  probePassed,
  type SystemInspection,
} from '../../kit/inspection.ts';
import type { ExaminedMember } from '../../system.ts';
import { parseInfoReply } from '../probes/client.ts';
import { knownRedisErrors, skipIfNotPermitted, withRedisSession } from './client-probe.ts';
import { findDeniedCommand, supportsAclDryrun } from './sentinel-rights.ts';

/** Sentinels agree on a failure and vote with this command (src/sentinel.c, sentinelAskMasterStateToOtherSentinels). */
const vote = ['sentinel', 'is-master-down-by-addr', '127.0.0.1', '6379', '0', '*'] as const;

export const sentinelInspection: SystemInspection = {
  async inspect({ members, snapshot, checksCandidates, unchecked }) {
    const entryPoints = members.map(({ access }): EntryPoint => {
      const member = access.member.name;
      const [master] = snapshot.sentinel?.find(({ name }) => name === member)?.reading.value?.masters ?? [];
      const probe = () =>
        withRedisSession(access, async (session) => {
          const [reply] = await session.send(master ? ['sentinel', 'get-master-addr-by-name', master.name] : ['ping']);
          return reply === null ? probeFailed(`it knows no address for ${master?.name}`) : probePassed;
        }).catch(skipIfNotPermitted);
      return { member, name: 'master discovery', login: access.credentials.username, purpose: 'discovery', probe };
    });
    const obstacles = await Promise.all(
      (checksCandidates ? members : []).map((member) =>
        unchecked.attempt(`whether ${member.access.member.name} can vote`, () => findVoteObstacle(member)),
      ),
    );
    return { entryPoints, obstacles: obstacles.filter((obstacle) => obstacle !== null) };
  },
  knownErrors: knownRedisErrors,
  // Sentinel logs its events as warnings. The timeline has them, and polling reports their effect.
  log: {
    noise:
      /# (?!-failover-abort)[+-][a-z-]+ |# Executing user requested|# Next failover delay|WARNING Memory overcommit/,
    machinery: /failover-abort|not able to save|Failed to resolve/,
  },
};

const findVoteObstacle = ({ access }: ExaminedMember): Promise<FailoverObstacle | null> =>
  withRedisSession(access, async (session) => {
    const info = parseInfoReply(stringOrEmpty((await session.send(['info', 'server']))[0]));
    const denied = supportsAclDryrun(info) ? await findDeniedCommand(session, 'normal', [vote]) : null;
    return (
      denied && {
        member: access.member.name,
        text: `cannot vote in a failover: the other Sentinels' user ${denied.user} may not run SENTINEL is-master-down-by-addr`,
        fix: `On every Sentinel, run: ACL SETUSER ${denied.user} +sentinel|is-master-down-by-addr`,
      }
    );
  });
