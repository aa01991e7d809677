/**
 * The doctor's checks of the Sentinels' configuration. A `CauseSearch` runs such a check during an inspection, to
 * confirm the cause of the findings that it `explains`.
 */

import { isIP } from 'node:net';
import { formatDuration, formatList } from '../../../base/format.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import { quoteForRedis } from '../../../base/quoting.ts';
import type { Finding } from '../../../model/finding.ts';
import { prefixFix } from '../../../model/finding.ts';
import { redisRiskyFixes } from '../../advice/risky-fixes/redis.ts';
import { type CauseSearch, readFactsOf, toCauses } from '../../contract/diagnosis/cause-search.ts';
import { createFinding, type DoctorCheck, restateVerdict } from '../../contract/diagnosis/check.ts';
import type { DoctorFacts } from '../../contract/diagnosis/doctor-facts.ts';
import { listRunningMembers } from '../../contract/diagnosis/examined-members.ts';
import type { SystemDoctor } from '../../system.ts';
import { readRedisFacts } from '../doctor/examine.ts';
import { quorumSearch, sentinelQuorumChecks } from './checks-votes.ts';
import { readSentinelFacts, type SentinelFacts } from './examine.ts';
import { hostNamesFix, unresolvedNameSearch } from './host-names.ts';
import { adviseOnSharedId } from './peers.ts';
import { tiltText } from './rules.ts';

const docs = 'https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/';

/** A peer that is down for this long has probably been removed, because a restart takes less time. */
const stalePeerMs = 120_000;
const shortDownAfterMs = 1_000;
const longDownAfterMs = 60_000;
/** The election, the promotion and each replica's reconfiguration all use part of failover-timeout (redis src/sentinel.c). */
const minFailoverTimeoutFactor = 3;

const authPassFix = 'Run `SENTINEL SET NAME auth-pass …` on every Sentinel, passing the password from a file or stdin.';

const sentinelChecks: readonly DoctorCheck[] = [
  {
    id: 'sentinel.host-names',
    area: 'sentinel',
    what: 'Sentinels monitor the master by IP address',
    why: 'The host name of a stopped container no longer resolves, and slow look-ups then keep Sentinel from failing over.',
    fix: hostNamesFix,
    source: 'https://github.com/redis/redis/issues/12753; https://github.com/bitnami/containers/issues/53232',
    find: ({ sentinel }) => sentinel.filter(({ hasLastingNames }) => !hasLastingNames).flatMap(findHostnameUse),
  },
  {
    id: 'sentinel.config-lost',
    area: 'sentinel',
    what: "a Sentinel's configuration outlives its container",
    why: 'The configuration file records the current master. Without it, a recreated Sentinel monitors the originally configured master again.',
    fix: 'Mount a volume on the directory of the configuration file, and copy the initial configuration there only if the file does not exist. It must name the current master.',
    source: `${docs} (Sentinel and Docker; configuration file is mandatory); verified by experiment`,
    // Where addresses change, the saved ones are of no use, so a start script or an operator supplies the master.
    find: ({ sentinel, hasChangingAddresses }) => (hasChangingAddresses ? [] : sentinel.flatMap(findEphemeralConfig)),
  },
  {
    id: 'sentinel.config-file-mount',
    area: 'sentinel',
    what: 'a Sentinel can rewrite its configuration',
    why: 'Sentinel saves its state by renaming a new file over the old one. That fails if the file itself is mounted, so the state is lost.',
    fix: 'Mount the directory instead of the file.',
    source: 'https://github.com/redis/docker-library-redis/issues/287',
    find: ({ sentinel }) => sentinel.flatMap(findSingleFileMount),
  },
  {
    id: 'sentinel.auth-pass',
    area: 'sentinel',
    what: 'Sentinels have the password of the master',
    why: 'Without the password, the nodes reject every Sentinel command: the master is marked down, and no replica can be promoted.',
    fix: authPassFix,
    source: `${docs} (configuring Sentinel instances with authentication)`,
    find: findMissingAuthPass,
  },
  {
    id: 'sentinel.timings',
    area: 'sentinel',
    what: 'the Sentinel timeouts are reasonable',
    why: 'A short down-after-milliseconds turns brief stalls into failovers, a long one prolongs downtime, and a short failover-timeout aborts failovers.',
    fix: 'On every Sentinel, set values such as: SENTINEL SET NAME down-after-milliseconds 5000 failover-timeout 60000.',
    source: `${docs} (other Sentinel options); redis src/sentinel.c`,
    find: ({ sentinel }) => findBadTimings(sentinel),
  },
  {
    id: 'sentinel.tilt',
    area: 'sentinel',
    what: 'no Sentinel is in TILT mode',
    why: 'After a clock jump or a stall, a Sentinel keeps monitoring but does not fail over for 30 s.',
    fix: 'Wait 30 s. If it lasts, find what stalls the Sentinel: a CPU limit, slow DNS, a slow disk or a changing clock.',
    source: `${docs} (TILT mode)`,
    find: (facts) => restateVerdict(facts, 'sentinel.tilt', 'warning', 'INFO sentinel: sentinel_tilt', tiltText),
  },
  {
    id: 'sentinel.masters-differ',
    area: 'sentinel',
    what: 'all Sentinels report the same master',
    why: 'Applications that query different Sentinels write to different nodes (split brain), and the writes to one node are lost.',
    fix: 'Compare `SENTINEL MASTER NAME` on each Sentinel with ROLE on each node, and check the network of the Sentinel that is wrong.',
    source: docs,
    find: (facts) => restateVerdict(facts, 'sentinel.leader-disagreement', 'bad', 'SENTINEL MASTERS on each Sentinel'),
  },
  {
    id: 'sentinel.stale',
    area: 'sentinel',
    what: 'every replica and Sentinel known to the Sentinels is reachable',
    why: 'Sentinels never forget a peer: a removed Sentinel still counts as a voter, and a removed replica can delay a failover.',
    fix: 'Start the missing member again, but no replica before its master.',
    source: `${docs} (removing the old master or unreachable replicas)`,
    find: findLongDownPeers,
  },
];

/** Finds a Sentinel that uses host names. `resolve-hostnames` alone also counts, because names are resolved at startup. */
function findHostnameUse(sentinel: SentinelFacts): readonly Finding[] {
  const { member, monitors, announceHostnames, resolveHostnames } = sentinel;
  const named = monitors.filter(({ host }) => isIP(host) === 0);
  if (named.length > 0) {
    return named.map(({ name, host }) =>
      createFinding(
        'sentinel.host-names',
        'bad',
        member,
        `the Sentinel monitors ${name} by the host name ${host}`,
        `SENTINEL MASTER ${quoteForRedis(name)} on ${member} returns ip ${host}`,
      ),
    );
  }
  if (announceHostnames !== true && resolveHostnames !== true) return [];

  const setting = announceHostnames === true ? 'announce-hostnames' : 'resolve-hostnames';
  const text = `the Sentinel ${announceHostnames === true ? 'announces' : 'accepts'} host names instead of IP addresses`;
  return [createFinding('sentinel.host-names', 'warning', member, text, `SENTINEL CONFIG GET ${setting} returns yes`)];
}

function findEphemeralConfig(sentinel: SentinelFacts): readonly Finding[] {
  const { member, configFile, isConfigPersistent, isConfigSingleFileMount } = sentinel;
  if (isConfigPersistent !== false || isConfigSingleFileMount) return [];
  const text = `the configuration file ${configFile} is lost when the container is recreated`;
  return [
    createFinding(
      'sentinel.config-lost',
      'bad',
      member,
      text,
      'INFO server: config_file, and the mounts of its container',
    ),
  ];
}

function findSingleFileMount({ member, configFile, isConfigSingleFileMount }: SentinelFacts): readonly Finding[] {
  if (!isConfigSingleFileMount) return [];
  const text = `${configFile} is mounted as a single file, so the Sentinel cannot replace it`;
  return [
    createFinding(
      'sentinel.config-file-mount',
      'bad',
      member,
      text,
      'INFO server: config_file, and the mounts of its container',
    ),
  ];
}

/** Names the file to correct. A Sentinel usually runs on a copy of the one that the user has written. */
const sharedIdSearch: CauseSearch = {
  what: 'which file gives the Sentinels their id',
  explains: ['sentinel.duplicate-id'],
  async find(context) {
    const facts = await readFactsOf(context.running, context, (member) => readSentinelFacts(member, context.unchecked));
    const [file, ...others] = new Set(facts.map(({ configFile }) => configFile));
    if (!file || others.length > 0) return [];

    const fix = adviseOnSharedId(file);
    return context.problems.map(({ code, text, evidence = [] }) => ({ code, text, evidence, fix }));
  },
};

const authPassSearch: CauseSearch = {
  what: "whether the Sentinels have the master's password",
  explains: [
    'sentinel.sdown',
    'sentinel.odown',
    'sentinel.failover-in-progress',
    'sentinel.replica-unreachable',
    'sentinel.undiscovered-peer',
    'sentinel.undiscovered-replica',
  ],
  async find(context) {
    // Require a master that is marked down. Undiscovered peers alone are normal just after the Sentinels' start.
    if (!context.problems.some(({ code }) => code === 'sentinel.sdown' || code === 'sentinel.odown')) return [];

    const [sentinel, redis] = await Promise.all([
      readFactsOf(context.running, context, (member) => readSentinelFacts(member, context.unchecked)),
      readFactsOf(listRunningMembers('redis', context), context, ({ access }) => readRedisFacts(access)),
    ]);
    return toCauses(findMissingAuthPass({ sentinel, redis, stackState: context }), authPassFix);
  },
};

function findMissingAuthPass({
  redis,
  sentinel,
  stackState,
}: Pick<DoctorFacts, 'redis' | 'sentinel' | 'stackState'>): readonly Finding[] {
  const requiresPassword = (host: string): boolean => {
    const master = findMemberByAddress(stackState?.snapshot.redis ?? [], host)?.name;
    return redis.some(({ member, requirepassSet }) => member === master && requirepassSet);
  };
  return sentinel.flatMap(({ member, monitors, configFile }) =>
    monitors
      .filter(({ authPassSet, host }) => authPassSet === false && requiresPassword(host))
      .map(({ name }) =>
        createFinding(
          'sentinel.auth-pass',
          'bad',
          member,
          `auth-pass is not set for ${name}, which requires a password`,
          `no "sentinel auth-pass ${name}" in ${configFile}`,
        ),
      ),
  );
}

function findBadTimings(sentinel: readonly SentinelFacts[]): readonly Finding[] {
  const problems = sentinel.flatMap(({ member, monitors }) =>
    monitors.flatMap(listTimingProblems).map((text) => ({ member, text })),
  );
  const problemsByText = Map.groupBy(problems, ({ text }) => text);
  const evidence = 'SENTINEL MASTERS: down-after-milliseconds, failover-timeout';

  return [...problemsByText].map(([text, group]) => {
    const members = formatList(group.map(({ member }) => member));
    return createFinding('sentinel.timings', 'warning', null, `${text} (${members})`, evidence);
  });
}

function listTimingProblems({ name, downAfterMs, failoverTimeoutMs }: SentinelFacts['monitors'][number]): string[] {
  const downAfter = `down-after-milliseconds of ${name} is ${formatDuration(downAfterMs)}`;
  const timeout = `failover-timeout of ${name} is ${formatDuration(failoverTimeoutMs)}, less than ${minFailoverTimeoutFactor} times`;
  const isTimeoutShort = failoverTimeoutMs < minFailoverTimeoutFactor * downAfterMs;

  const problems: string[] = [];
  if (downAfterMs < shortDownAfterMs) problems.push(`${downAfter}: even a brief stall triggers a failover`);
  if (downAfterMs > longDownAfterMs) problems.push(`${downAfter}: a failed master goes undetected for that long`);
  if (isTimeoutShort) problems.push(`${timeout} the down-after-milliseconds of ${formatDuration(downAfterMs)}`);
  return problems;
}

/**
 * Reports each replica or Sentinel that has long been down but is still listed. It skips the Sentinels if the verdict
 * already reports stale ones.
 */
function findLongDownPeers({ sentinel, stackState }: DoctorFacts): readonly Finding[] {
  const areStaleSentinelsReported = stackState?.report.verdict.reasons.some(
    ({ code, level }) => code === 'sentinel.stale-peers' && level !== 'ok',
  );
  const allDownPeers = sentinel.flatMap(({ member, monitors }) =>
    monitors.flatMap(({ name, downPeers: peers }) => peers.map((peer) => ({ ...peer, name, member }))),
  );
  const stalePeers = allDownPeers.filter(
    ({ ms, kind }) => ms >= stalePeerMs && !(areStaleSentinelsReported && kind === 'sentinel'),
  );
  const groups = Object.values(Object.groupBy(stalePeers, ({ kind, address, name }) => `${kind} ${address} ${name}`));
  const isMasterUp =
    stackState?.report.redis?.master != null &&
    stackState.report.verdict.reasons.every(({ code }) => !/^sentinel\.[so]down$/.test(code));

  return groups.map((group = []) => {
    const [first] = group;
    const kind = first?.kind === 'sentinel' ? 'Sentinel' : 'replica';
    const longestMs = Math.max(...group.map(({ ms }) => ms));
    const reporters = formatList(group.map(({ member }) => member));
    const text = `this ${kind} of ${first?.name} has been down for ${formatDuration(longestMs)} but is still listed by ${reporters}`;
    const evidence = 'SENTINEL REPLICAS, SENTINEL SENTINELS: s-down-time';
    const reset = redisRiskyFixes.resetSentinels.advise({ masterName: first?.name ?? 'NAME', isMasterUp });
    const fix = prefixFix(
      'Start the missing member again, but no replica before its master. If it is gone for good, the Sentinels must forget it.',
      reset,
    );
    return createFinding('sentinel.stale', 'warning', first?.address ?? null, text, evidence, fix);
  });
}

export const sentinelDoctor: SystemDoctor<SentinelFacts> = {
  checks: [...sentinelChecks, ...sentinelQuorumChecks],
  causeSearches: [sharedIdSearch, unresolvedNameSearch, authPassSearch, quorumSearch],
  read: (examined, { readFailures }) =>
    readFailures.attempt(`Settings of ${examined.access.member.name}`, () => readSentinelFacts(examined, readFailures)),
};
