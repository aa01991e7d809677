/** Checks that each Sentinel tells clients the master's address, and lists the Sentinels' rules and log patterns. */

import {
  type EntryPoint,
  probeFailed,
  probePassed,
  type SystemInspection,
} from '../../contract/diagnosis/inspection.ts';
import { configurationRules } from '../sentinel/diagnosis/configuration.ts';
import { hostNameRules } from '../sentinel/diagnosis/host-names.ts';
import { peerRules } from '../sentinel/diagnosis/peers.ts';
import { voteRules } from '../sentinel/diagnosis/votes.ts';
import { writableFolderRule } from '../sentinel/diagnosis/writable-folder.ts';
import { knownRedisErrors, skipIfNotPermitted, withRedisSession } from './client-probe.ts';
import { findSentinelProblem, findUserLeftBehind } from './link.ts';
import { readSentinelPrerequisites } from './prerequisites.ts';

export const sentinelInspection: SystemInspection = {
  rules: [...hostNameRules, ...configurationRules, writableFolderRule, ...peerRules, ...voteRules],
  async inspect({ members, snapshot }) {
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
    return { entryPoints };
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
