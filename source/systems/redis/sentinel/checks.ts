import { isIP } from 'node:net';
import { duration, list } from '../../../base/format.ts';
import { memberAt, mostFrequent } from '../../../base/members.ts';
import type { DoctorFacts } from '../../../doctor/facts-types.ts';
import type { Check, CheckProblem } from '../../kit/check.ts';
import { probeResultsOf } from '../../kit/facts-state.ts';
import type { SentinelFacts } from './examined.ts';

const docs = 'https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/';

/** A restarting container is back within this time; a member that a profile removed is not. */
const stalePeerMs = 120_000;
const shortDownAfterMs = 1_000;
const longDownAfterMs = 60_000;
/** The election, the promotion and each replica's reconfiguration all use part of failover-timeout (redis src/sentinel.c). */
const minFailoverTimeoutFactor = 3;

/** Doctor checks for the Sentinels' configuration and for their view of the cluster. */
export const sentinelChecks: readonly Check[] = [
  {
    id: 'sentinel.host-names',
    area: 'sentinel',
    what: 'Sentinels know the master by its address',
    why: 'The name of a container that is dead resolves no more: Sentinel then neither fails over nor starts again.',
    mend: 'Give the nodes static addresses, and monitor those: sentinel monitor NAME ADDRESS PORT QUORUM.',
    source: 'https://github.com/redis/redis/issues/12753; https://github.com/bitnami/containers/issues/53232',
    find: ({ sentinel }) => sentinel.flatMap(findHostnameUse),
  },
  {
    id: 'sentinel.config-lost',
    area: 'sentinel',
    what: "a Sentinel's configuration outlives its container",
    why: 'It holds who is master now: made anew, the Sentinel follows the master of the first day.',
    mend: 'Keep it on a volume: mount one on its folder, and copy the first configuration there only where none is.',
    source: `${docs} (Sentinel and Docker; configuration file is mandatory); tried`,
    find: ({ sentinel }) => sentinel.flatMap(findEphemeralConfig),
  },
  {
    id: 'sentinel.config-file-mount',
    area: 'sentinel',
    what: 'a Sentinel can rewrite its configuration',
    why: 'It rewrites the file by renaming another over it, which a mounted file does not allow: what it learns is lost.',
    mend: 'Mount the folder instead of the file.',
    source: 'https://github.com/redis/docker-library-redis/issues/287',
    find: ({ sentinel }) => sentinel.flatMap(findSingleFileMount),
  },
  {
    id: 'sentinel.auth-pass',
    area: 'sentinel',
    what: 'Sentinels have the password of the master',
    why: 'Without it every answer of the master is a refusal: it is taken for dead, and nothing can be promoted.',
    mend: 'SENTINEL SET NAME auth-pass …, on every Sentinel, read from a file or by stdin.',
    source: `${docs} (configuring Sentinel instances with authentication)`,
    find: (facts) => findMissingAuthPass(facts),
  },
  {
    id: 'sentinel.timings',
    area: 'sentinel',
    what: 'the timings fit each other',
    why: 'Too short a patience fails over for every hiccup, too long a one leaves the stack down; a failover needs time for its steps.',
    mend: 'SENTINEL SET NAME down-after-milliseconds 5000 failover-timeout 60000, or the like, on every Sentinel.',
    source: `${docs} (other Sentinel options); redis src/sentinel.c`,
    find: ({ sentinel }) => findBadTimings(sentinel),
  },
  {
    id: 'sentinel.tilt',
    area: 'sentinel',
    what: 'no Sentinel is in TILT',
    why: 'After its clock jumped or it was held up, a Sentinel only watches for 30 s: no failover meanwhile.',
    mend: 'Wait 30 s. When it comes back: the machine sleeps, is overloaded, or has its clock set.',
    source: `${docs} (TILT mode)`,
    find: (facts) => tilted(facts),
  },
  {
    id: 'sentinel.masters-differ',
    area: 'sentinel',
    what: 'all Sentinels name one master',
    why: 'Applications that ask different Sentinels write to different nodes, and one side of it is lost.',
    mend: 'SENTINEL RESET NAME at the one that is wrong; if it stays so, SENTINEL REMOVE and MONITOR with the right address.',
    source: docs,
    find: (facts) => findMasterDisagreement(facts),
  },
  {
    id: 'sentinel.stale',
    area: 'sentinel',
    what: 'everybody whom the Sentinels know is there',
    why: 'Sentinels never forget: who is gone still counts as a voter, and may be waited for in a failover.',
    mend: 'Start it again, or SENTINEL RESET NAME on every Sentinel, one after the other, while the master is up.',
    source: `${docs} (removing the old master or unreachable replicas)`,
    find: ({ sentinel }) => findStalePeers(sentinel),
  },
];

/** Also warns on resolve-hostnames alone: such a Sentinel resolves names once at startup, then saves only the addresses. */
function findHostnameUse(sentinel: SentinelFacts): readonly CheckProblem[] {
  const { member, monitors, announceHostnames, resolveHostnames } = sentinel;
  const named = monitors.filter(({ host }) => isIP(host) === 0);
  if (named.length > 0) {
    return named.map(({ name, host }) => ({
      level: 'bad',
      subject: member,
      text: `it knows the master of ${name} as ${host}`,
      how: `SENTINEL MASTER ${name} at ${member} says ip ${host}`,
    }));
  }
  if (announceHostnames !== true && resolveHostnames !== true) return [];
  const setting = announceHostnames === true ? 'announce-hostnames' : 'resolve-hostnames';
  const text =
    announceHostnames === true ? 'it tells others names instead of addresses' : 'it takes names for addresses';
  return [{ level: 'warning', subject: member, text, how: `SENTINEL CONFIG GET ${setting} says yes` }];
}

function findEphemeralConfig({
  member,
  configFile,
  configKept,
  configMountedAlone,
}: SentinelFacts): readonly CheckProblem[] {
  if (configKept !== false || configMountedAlone) return [];
  const text = `its configuration, ${configFile}, goes with its container`;
  return [{ level: 'bad', subject: member, text, how: 'INFO server: config_file, and the mounts of its container' }];
}

function findSingleFileMount({ member, configFile, configMountedAlone }: SentinelFacts): readonly CheckProblem[] {
  if (!configMountedAlone) return [];
  const text = `its ${configFile} is mounted by itself, so no other can be renamed over it`;
  return [{ level: 'bad', subject: member, text, how: 'INFO server: config_file, and the mounts of its container' }];
}

function findMissingAuthPass({ redis, sentinel, seen }: DoctorFacts): readonly CheckProblem[] {
  const wantsPassword = (host: string): boolean => {
    const master = memberAt(seen?.snapshot.redis ?? [], host)?.name;
    return redis.some(({ member, requirepassSet }) => member === master && requirepassSet);
  };
  return sentinel.flatMap(({ member, monitors, configFile }) =>
    monitors
      .filter(({ authPassSet, host }) => authPassSet === false && wantsPassword(host))
      .map(({ name }) => ({
        level: 'bad' as const,
        subject: member,
        text: `it has no auth-pass for ${name}, which wants a password`,
        how: `no "sentinel auth-pass ${name}" in ${configFile}`,
      })),
  );
}

function findBadTimings(sentinel: readonly SentinelFacts[]): readonly CheckProblem[] {
  const byMessage = new Map<string, { readonly text: string; readonly members: string[] }>();
  for (const { member, monitors } of sentinel) {
    for (const text of monitors.flatMap(timingProblemsOf)) {
      const known = byMessage.get(text) ?? { text, members: [] };
      byMessage.set(text, { text, members: [...known.members, member] });
    }
  }
  return [...byMessage.values()].map(({ text, members }) => ({
    level: 'warning',
    subject: null,
    text: `${text} (${list(members)})`,
    how: 'SENTINEL MASTERS: down-after-milliseconds, failover-timeout',
  }));
}

function timingProblemsOf({
  name,
  downAfterMs,
  failoverTimeoutMs,
}: SentinelFacts['monitors'][number]): readonly string[] {
  const after = `down-after-milliseconds of ${name} is ${duration(downAfterMs)}`;
  const range =
    downAfterMs < shortDownAfterMs
      ? [`${after}: a pause of that length is a failover`]
      : downAfterMs > longDownAfterMs
        ? [`${after}: so long nobody notices that the master is dead`]
        : [];
  const timeout = `failover-timeout of ${name}, ${duration(failoverTimeoutMs)}, is less than ${minFailoverTimeoutFactor} times`;
  const short = failoverTimeoutMs < minFailoverTimeoutFactor * downAfterMs;
  return [...range, ...(short ? [`${timeout} its down-after-milliseconds, ${duration(downAfterMs)}`] : [])];
}

function tilted(facts: DoctorFacts): readonly CheckProblem[] {
  return probeResultsOf(facts, 'sentinel')
    .filter(({ claim }) => claim.tilt)
    .map(({ member }) => ({
      level: 'warning',
      subject: member,
      text: 'it is in TILT: it takes no part in a failover',
      how: 'INFO sentinel: sentinel_tilt',
    }));
}

function findMasterDisagreement(facts: DoctorFacts): readonly CheckProblem[] {
  const redis = facts.seen?.snapshot.redis ?? [];
  const memberNameAt = (address: string) => memberAt(redis, address)?.name ?? address;
  const views = probeResultsOf(facts, 'sentinel').flatMap(({ member, claim }) =>
    claim.masters.map(({ name, address }) => ({ member, name, master: memberNameAt(address) })),
  );
  return Object.entries(Object.groupBy(views, ({ name }) => name)).flatMap(([name, of = []]) => {
    const common = mostFrequent(of.map(({ master }) => master))?.value;
    const others = of.filter(({ master }) => master !== common);
    if (others.length === 0) return [];
    const each = others.map(({ member, master }) => `${member} says ${master}`);
    const text = `the Sentinels disagree about the master of ${name}: ${list(each)}, the others ${common}`;
    return [{ level: 'bad' as const, subject: null, text, how: 'SENTINEL MASTERS, at each of them' }];
  });
}

function findStalePeers(sentinel: readonly SentinelFacts[]): readonly CheckProblem[] {
  const silent = sentinel.flatMap(({ member, monitors }) =>
    monitors.flatMap(({ name, silent: peers }) => peers.map((peer) => ({ ...peer, name, member }))),
  );
  const long = silent.filter(({ ms }) => ms >= stalePeerMs);
  const groups = Object.values(Object.groupBy(long, ({ kind, address, name }) => `${kind} ${address} ${name}`));
  return groups.map((group = []) => {
    const [first] = group;
    const kind = first?.kind === 'sentinel' ? 'Sentinel' : 'replica';
    const longest = Math.max(...group.map(({ ms }) => ms));
    const known = list(group.map(({ member }) => member));
    const text = `a ${kind} of ${first?.name}, silent for ${duration(longest)}, but not forgotten by ${known}`;
    const how = 'SENTINEL REPLICAS, SENTINEL SENTINELS: s-down-time';
    return { level: 'warning', subject: first?.address ?? null, text, how };
  });
}
