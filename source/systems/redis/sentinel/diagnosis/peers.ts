/** The rules about what the Sentinels think of each other and of the nodes, and whether they can ask each other to vote. */
import { StackError } from '../../../../base/errors.ts';
import { arrayOrEmpty, numberOrZero, stringOrEmpty } from '../../../../base/fields.ts';
import { formatDuration, formatList } from '../../../../base/format.ts';
import { findMemberByAddress } from '../../../../base/members.ts';
import { quoteForRedis } from '../../../../base/quoting.ts';
import { type Finding, prefixFix } from '../../../../model/finding.ts';
import { createObstacle } from '../../../../model/member-reasons.ts';
import { redisRiskyFixes } from '../../../advice/risky-fixes/redis.ts';
import { errorMessageOf } from '../../../clients/failures.ts';
import { createFinding, hasCode } from '../../../contract/diagnosis/check.ts';
import type { MemberFact } from '../../../contract/diagnosis/facts.ts';
import { expensiveCheckIntervalMs } from '../../../contract/diagnosis/inspection.ts';
import type { Rule, RuleInput, Subject } from '../../../contract/diagnosis/rule.ts';
import { connectedUsers, defineRedisFact, deniedCommands, majorVersionOf } from '../../diagnosis/facts.ts';
import { withRedisSession } from '../../inspection/client-probe.ts';
import { withRedisReader } from '../../probes/reader.ts';
import { redisReplyToObject } from '../probe.ts';
import { listViews, sentinelDocs, sentinelInfo, sentinelsOf } from './facts.ts';

type Input = RuleInput<'sentinel'>;

export const peerRules: readonly Rule<'sentinel'>[] = [
  {
    when: 'doctor',
    id: 'sentinel.masters-differ',
    what: 'all Sentinels report the same master',
    why: 'Applications that query different Sentinels write to different nodes (split brain), and the writes to one node are lost.',
    source: sentinelDocs,
    lists: hasCode('sentinel.leader-disagreement'),
    severity: 'bad',
  },
  {
    when: 'doctor',
    id: 'sentinel.stale',
    what: 'every replica and Sentinel known to the Sentinels is reachable',
    why: 'Sentinels never forget a peer: a removed Sentinel still counts as a voter, and a removed replica can delay a failover.',
    source: `${sentinelDocs} (removing the old master or unreachable replicas)`,
    find: findLongDownPeers,
  },
  {
    when: 'always',
    find: (input) =>
      input.members
        .filter(({ isResponding }) => isResponding)
        .flatMap((sentinel) => findLoginObstacle(sentinel, input) ?? findVoteObstacle(sentinel, input) ?? []),
  },
];

/** A peer that is down for this long has probably been removed, because a restart takes less time. */
const stalePeerMs = 120_000;

/** The replicas and Sentinels of a master, each with the time for which it has been down. */
export const downTimes = (master: string) =>
  defineRedisFact(
    { name: `sentinel.peers ${master}`, describe: (member) => `the peers of ${member}` },
    async (reader) => {
      const replies = await reader.send(['sentinel', 'replicas', master], ['sentinel', 'sentinels', master]);
      return replies.flatMap((reply, index) =>
        arrayOrEmpty(reply)
          .map(redisReplyToObject)
          .map((peer) => ({
            kind: index === 0 ? 'replica' : 'Sentinel',
            address: `${stringOrEmpty(peer.ip)}:${stringOrEmpty(peer.port)}`,
            ms: numberOrZero(peer['s-down-time']),
          })),
      );
    },
  );

/** Skips the Sentinels if the verdict already reports stale ones. */
function findLongDownPeers(input: Input): readonly Finding[] {
  const { verdict, redis } = input.report;
  const areSentinelsReported = verdict.reasons.some(
    ({ code, level }) => code === 'sentinel.stale-peers' && level !== 'ok',
  );
  const isMasterUp = redis?.master != null && !verdict.reasons.some(hasCode('sentinel.sdown', 'sentinel.odown'));
  const stale = listViews(input)
    .filter(({ replicas, sentinels }) => [...replicas, ...sentinels].some(({ sdown }) => sdown))
    .flatMap((view) => input.read(downTimes(view.name), view.sentinel)?.map((peer) => ({ ...view, ...peer })) ?? [])
    .filter(({ ms, kind }) => ms >= stalePeerMs && !(areSentinelsReported && kind === 'Sentinel'));

  return [...Map.groupBy(stale, ({ address, name }) => `${address} ${name}`).values()].flatMap((views) => {
    const [first] = views;
    if (first === undefined) return [];

    const duration = formatDuration(Math.max(...views.map(({ ms }) => ms)));
    const text = `this ${first.kind} of ${first.name} has been down for ${duration} but is still listed by ${formatList(sentinelsOf(views))}`;
    const fix = prefixFix(
      'Start the missing member again, but no replica before its master. If it is gone for good, the Sentinels must forget it.',
      redisRiskyFixes.resetSentinels.advise({ masterName: first.name, isMasterUp }),
    );
    const evidence = 'SENTINEL REPLICAS, SENTINEL SENTINELS: s-down-time';
    return createFinding('sentinel.stale', 'warning', first.address, text, evidence, fix);
  });
}

/**
 * The error with which a peer rejects a Sentinel's login; null if it does not. A Sentinel logs in with sentinel-pass, or
 * else with its own password (src/sentinel.c, sentinelSendAuthIfNeeded).
 */
const rejectionBy = (peer: string): MemberFact<string | null> => ({
  name: `sentinel.login ${peer}`,
  describe: (member) => `whether ${member} can log in to ${peer}`,
  maxAgeMs: expensiveCheckIntervalMs,
  async read({ access }, context) {
    const replies = await withRedisReader(access, (reader) =>
      reader.send(['sentinel', 'config', 'get', 'sentinel-user'], ['sentinel', 'config', 'get', 'sentinel-pass']),
    );
    const [username = null, password = null] = replies.map((reply) => stringOrEmpty(arrayOrEmpty(reply)[1]) || null);
    const credentials = password === null ? access.credentials : { username, password };
    const target = context.access.find(({ member }) => member.system === 'sentinel' && member.name === peer);
    try {
      if (target !== undefined) await withRedisSession({ ...target, credentials }, (session) => session.send(['ping']));
      return null;
    } catch (error) {
      if (!(error instanceof StackError) || error.kind !== 'unauthorized') throw error;
      return errorMessageOf(error.cause);
    }
  },
});

/** Tries the login only on a peer that responds to paws-top, but that this Sentinel considers down. */
function findLoginObstacle(sentinel: Subject<'sentinel'>, { members, read }: Input): Finding | null {
  const down = sentinel.status?.masters.flatMap(({ sentinels }) => sentinels).filter(({ sdown }) => sdown) ?? [];
  const peer = members.find(
    (other) =>
      other !== sentinel &&
      other.isResponding &&
      down.some(({ address }) => findMemberByAddress([other.polled], address)),
  );
  const rejection = peer && read(rejectionBy(peer.name), sentinel);
  if (!rejection) return null;

  const text = `cannot log in to ${peer.name} to ask for its vote: ${rejection}`;
  const fix =
    'Give all Sentinels the same requirepass, or set sentinel-user and sentinel-pass to a login that all of them accept.';
  return createObstacle('sentinel', sentinel.name, text, fix);
}

/**
 * Sentinels agree on a failure and vote with this command (src/sentinel.c, sentinelAskMasterStateToOtherSentinels). It
 * is only tested with ACL DRYRUN, so its arguments are placeholders.
 */
const vote = ['sentinel', 'is-master-down-by-addr', '127.0.0.1', '6379', '0', '*'] as const;

function findVoteObstacle(sentinel: Subject<'sentinel'>, { read }: Input): Finding | null {
  const users =
    majorVersionOf(read(sentinelInfo, sentinel) ?? {}) >= 7 ? read(connectedUsers('normal'), sentinel) : null;
  const user = users?.sentinels.find((name) => read(deniedCommands(name, [vote]), sentinel)?.length);
  if (user === undefined) return null;

  const text = `cannot vote in a failover: the other Sentinels' user ${user} may not run SENTINEL is-master-down-by-addr`;
  const fix = `On every Sentinel, run: ACL SETUSER ${quoteForRedis(user)} +sentinel|is-master-down-by-addr`;
  return createObstacle('sentinel', sentinel.name, text, fix);
}
