/** Checks that each Sentinel tells clients the master's address, and that it can take part in a failover vote. */

import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, stringOrEmpty } from '../../../base/fields.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import { quoteForRedis } from '../../../base/quoting.ts';
import type { Finding } from '../../../model/finding.ts';
import { createObstacle } from '../../../model/member-reasons.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import { errorMessageOf } from '../../clients/failures.ts';
import {
  type EntryPoint,
  probeFailed,
  probePassed,
  type SystemInspection,
} from '../../contract/diagnosis/inspection.ts';
import { parseInfoReply } from '../probes/client.ts';
import { withRedisReader } from '../probes/reader.ts';
import { knownRedisErrors, skipIfNotPermitted, withRedisSession } from './client-probe.ts';
import { findSentinelProblem, findUserLeftBehind } from './link.ts';
import { readSentinelPrerequisites } from './prerequisites.ts';
import { findDeniedCommand, supportsAclDryrun } from './sentinel-rights.ts';

/**
 * Sentinels agree on a failure and vote with this command (src/sentinel.c, sentinelAskMasterStateToOtherSentinels). It
 * is only tested with ACL DRYRUN, so its arguments are placeholders.
 */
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
    // The checks for failover obstacles are expensive, so they are skipped for a while after none was found.
    if (!checksCandidates) return { entryPoints, findings: [] };

    const obstacles = await Promise.all(
      members.map((member) =>
        unchecked.attempt(`whether ${member.access.member.name} can vote`, async () => {
          const peer = findUnreachablePeer(member, members, snapshot);
          const loginObstacle = peer === null ? null : await findLoginObstacle(member, peer);
          return loginObstacle ?? findVoteObstacle(member);
        }),
      ),
    );
    return { entryPoints, findings: obstacles.filter((obstacle) => obstacle !== null) };
  },
  prerequisites: [readSentinelPrerequisites],
  // These findings should end by themselves within their deadline.
  steps: () => ({
    // A Sentinel learns of replicas from the master's INFO, which it requests every 10 s (src/sentinel.c, SENTINEL_INFO_PERIOD).
    'sentinel.undiscovered-replica': {
      name: 'the discovery',
      deadlineMs: 20_000,
      advice: 'check that it can log in to the master, and the replica-announce-ip setting',
    },
  }),
  clientProtocol: 'sentinel',
  checkLink: async (attempt) => ({ problem: findSentinelProblem(attempt) ?? (await findUserLeftBehind(attempt)) }),
  listReferrals: ({ sentinel }) =>
    (sentinel ?? []).flatMap(({ reading }) => reading.value?.masters ?? []).map(({ address }) => address),
  knownErrors: knownRedisErrors,
  // Sentinel logs events such as `# +sdown` as warnings. They are `noise` here: the timeline and polling cover them.
  // `events` may still be quoted to explain a failure, unlike `unrelated` lines. `machinery` affects the verdict.
  log: {
    unrelated: /TCP backlog setting/,
    decidesFailovers: true,
    events: /# [+-][a-z-]+ |# Next failover delay/,
    noise:
      /# (?!-failover-abort)[+-][a-z-]+ |# Executing user requested|# Next failover delay|WARNING Memory overcommit/,
    machinery: /failover-abort|not able to save|Failed to resolve/,
  },
};

/** Returns a Sentinel that responds to paws-top, but that this Sentinel considers down. */
function findUnreachablePeer({ access }: ExaminedMember, members: readonly ExaminedMember[], snapshot: Snapshot) {
  const sentinel = snapshot.sentinel?.find(({ name }) => name === access.member.name);
  const masters = sentinel?.reading.value?.masters ?? [];
  const downPeers = masters.flatMap(({ sentinels }) => sentinels).filter(({ sdown }) => sdown);
  const knownMembers = members.map((examined) => examined.access.member);
  const downNames = downPeers.map(({ address }) => findMemberByAddress(knownMembers, address)?.name);
  return (
    members.find((examined) => examined.access !== access && downNames.includes(examined.access.member.name)) ?? null
  );
}

/** Logs in to a peer as this Sentinel does: with sentinel-pass, or else its own password (src/sentinel.c, sentinelSendAuthIfNeeded). */
async function findLoginObstacle({ access }: ExaminedMember, peer: ExaminedMember): Promise<Finding | null> {
  const replies = await withRedisReader(access, (reader) =>
    reader.send(['sentinel', 'config', 'get', 'sentinel-user'], ['sentinel', 'config', 'get', 'sentinel-pass']),
  );
  const [username = null, password = null] = replies.map((reply) => stringOrEmpty(arrayOrEmpty(reply)[1]) || null);
  const credentials = password === null ? access.credentials : { username, password };

  try {
    await withRedisSession({ ...peer.access, credentials }, (session) => session.send(['ping']));
    return null;
  } catch (error) {
    if (!(error instanceof StackError) || error.kind !== 'unauthorized') throw error;
    return createObstacle(
      'sentinel',
      access.member.name,
      `cannot log in to ${peer.access.member.name} to ask for its vote: ${errorMessageOf(error.cause)}`,
      'Give all Sentinels the same requirepass, or set sentinel-user and sentinel-pass to a login that all of them accept.',
    );
  }
}

const findVoteObstacle = ({ access }: ExaminedMember): Promise<Finding | null> =>
  withRedisReader(access, async (reader) => {
    const [reply] = await reader.send(['info', 'server']);
    const info = parseInfoReply(stringOrEmpty(reply));
    const denied = supportsAclDryrun(info) ? await findDeniedCommand(reader, 'normal', [vote]) : null;
    if (denied === null) return null;

    const text = `cannot vote in a failover: the other Sentinels' user ${denied.user} may not run SENTINEL is-master-down-by-addr`;
    const fix = `On every Sentinel, run: ACL SETUSER ${quoteForRedis(denied.user)} +sentinel|is-master-down-by-addr`;
    return createObstacle('sentinel', access.member.name, text, fix);
  });
