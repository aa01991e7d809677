/** The rules about a Sentinel's configuration file and its timeouts. */

import { formatDuration, formatList } from '../../../../base/format.ts';
import { findMemberByAddress } from '../../../../base/members.ts';
import { quoteForRedis } from '../../../../base/quoting.ts';
import type { Finding } from '../../../../model/finding.ts';
import { isWithinFolder } from '../../../../platform/storage.ts';
import { createFinding, hasCode } from '../../../contract/diagnosis/check.ts';
import type { Rule, RuleInput } from '../../../contract/diagnosis/rule.ts';
import { redisSettings } from '../../diagnosis/facts.ts';
import { adviseOnSharedId } from '../peers.ts';
import { listViews, sentinelDocs, sentinelFile, sentinelInfo, sentinelsOf, type View } from './facts.ts';

type Input = RuleInput<'sentinel'>;

const mountEvidence = 'INFO server: config_file, and the mounts of its container';

export const configurationRules: readonly Rule<'sentinel'>[] = [
  {
    when: 'doctor',
    id: 'sentinel.config-lost',
    what: "a Sentinel's configuration outlives its container",
    why: 'The configuration file records the current master. Without it, a recreated Sentinel monitors the originally configured master again.',
    fix: 'Mount a volume on the directory of the configuration file, and copy the initial configuration there only if the file does not exist. It must name the current master.',
    source: `${sentinelDocs} (Sentinel and Docker; configuration file is mandatory); verified by experiment`,
    // Where addresses change, the saved ones are of no use, so a start script or an operator supplies the master.
    find: (input) =>
      (input.platform.hasChangingAddresses ? [] : listFiles(input))
        .filter(({ storage }) => storage === 'container')
        .map(({ name, path }) => {
          const text = `the configuration file ${path} is lost when the container is recreated`;
          return createFinding('sentinel.config-lost', 'bad', name, text, mountEvidence);
        }),
  },
  {
    when: 'doctor',
    id: 'sentinel.config-file-mount',
    what: 'a Sentinel can rewrite its configuration',
    why: 'Sentinel saves its state by renaming a new file over the old one. That fails if the file itself is mounted, so the state is lost.',
    fix: 'Mount the directory instead of the file.',
    source: 'https://github.com/redis/docker-library-redis/issues/287',
    find: (input) =>
      listFiles(input)
        .filter(({ storage }) => storage === 'file')
        .map(({ name, path }) => {
          const text = `${path} is mounted as a single file, so the Sentinel cannot replace it`;
          return createFinding('sentinel.config-file-mount', 'bad', name, text, mountEvidence);
        }),
  },
  {
    when: 'doctor',
    explains: [
      'sentinel.sdown',
      'sentinel.odown',
      'sentinel.failover-in-progress',
      'sentinel.replica-unreachable',
      'sentinel.undiscovered-peer',
      'sentinel.undiscovered-replica',
    ],
    id: 'sentinel.auth-pass',
    what: 'Sentinels have the password of the master',
    why: 'Without the password, the nodes reject every Sentinel command: the master is marked down, and no replica can be promoted.',
    source: `${sentinelDocs} (configuring Sentinel instances with authentication)`,
    find: (input) => listViews(input).flatMap((view) => findMissingAuthPass(view, input)),
  },
  {
    when: 'doctor',
    id: 'sentinel.timings',
    what: 'the Sentinel timeouts are reasonable',
    why: 'A short down-after-milliseconds turns brief stalls into failovers, a long one prolongs downtime, and a short failover-timeout aborts failovers.',
    source: `${sentinelDocs} (other Sentinel options); redis src/sentinel.c`,
    find(input) {
      const problems = listViews(input).flatMap((view) => listTimingProblems(view).map((text) => ({ ...view, text })));
      const evidence = 'SENTINEL MASTERS: down-after-milliseconds, failover-timeout';
      return [...Map.groupBy(problems, ({ text }) => text)].map(([problem, views]) => {
        const text = `${problem} (${formatList(sentinelsOf(views))})`;
        const fix = `On every Sentinel, set values such as: SENTINEL SET ${quoteForRedis(views[0]?.name ?? '')} down-after-milliseconds 5000 failover-timeout 60000.`;
        return createFinding('sentinel.timings', 'warning', null, text, evidence, fix);
      });
    },
  },
  {
    when: 'doctor',
    id: 'sentinel.tilt',
    what: 'no Sentinel is in TILT mode',
    why: 'After a clock jump or a stall, a Sentinel keeps monitoring but does not fail over for 30 s.',
    source: `${sentinelDocs} (TILT mode)`,
    lists: hasCode('sentinel.tilt'),
    severity: 'warning',
  },
  {
    // Names the file to correct. A Sentinel usually runs on a copy of the one that the user has written.
    when: 'trouble',
    explains: ['sentinel.duplicate-id'],
    find({ members, readEach, problems }) {
      const [file, ...others] = new Set(readEach(sentinelInfo, members).map(({ value }) => value.config_file));
      if (!file || others.length > 0) return [];
      return problems.map(({ code, text, evidence = [] }) => ({ code, text, evidence, fix: adviseOnSharedId(file) }));
    },
  },
];

/** Says where each Sentinel's file is stored: in its container, in a mounted folder, or in a mount of that file alone. */
function listFiles({ members, readEach }: Input) {
  return readEach(sentinelInfo, members).flatMap(({ name, details, value: { config_file: path } }) => {
    if (!path || details?.mounts === undefined) return [];

    // The mounts are sorted, so the last one that holds the file hides the others.
    const mount = details.mounts.findLast(({ destination }) => isWithinFolder(path, destination));
    if (mount?.destination === path) return { name, path, storage: 'file' };

    // An anonymous volume, whose name is 64 hex digits, does not count: a recreated container gets a new one.
    const isNamed = mount?.type === 'volume' && !/^[0-9a-f]{64}$/.test(mount.name ?? '');
    return { name, path, storage: isNamed || mount?.type === 'bind' ? 'folder' : 'container' };
  });
}

function findMissingAuthPass({ sentinel, name, address }: View, { read, membersOf }: Input): readonly Finding[] {
  const master = membersOf('redis').find(({ polled }) => findMemberByAddress([polled], address) !== null);
  if (!master?.isResponding || sentinel.details === null || !read(redisSettings, master)?.requirepass) return [];

  const file = read(sentinelFile, sentinel);
  if (file === null || file.withPassword.includes(name)) return [];

  const text = `auth-pass is not set for ${name}, which requires a password`;
  const evidence = `no "sentinel auth-pass ${name}" in ${file.path}`;
  const fix = `Run \`SENTINEL SET ${quoteForRedis(name)} auth-pass …\` on every Sentinel, passing the password from a file or stdin.`;
  return [createFinding('sentinel.auth-pass', 'bad', sentinel.name, text, evidence, fix)];
}

const shortDownAfterMs = 1_000;
const longDownAfterMs = 60_000;
/** The election, the promotion and each replica's reconfiguration all use part of failover-timeout (redis src/sentinel.c). */
const minFailoverTimeoutFactor = 3;

function listTimingProblems({ name, downAfterMs, failoverTimeoutMs }: View): string[] {
  const downAfter = `down-after-milliseconds of ${name} is ${formatDuration(downAfterMs)}`;
  const timeout = `failover-timeout of ${name} is ${formatDuration(failoverTimeoutMs)}, less than ${minFailoverTimeoutFactor} times`;
  const isTimeoutShort = failoverTimeoutMs < minFailoverTimeoutFactor * downAfterMs;

  const problems: string[] = [];
  if (downAfterMs < shortDownAfterMs) problems.push(`${downAfter}: even a brief stall triggers a failover`);
  if (downAfterMs > longDownAfterMs) problems.push(`${downAfter}: a failed master goes undetected for that long`);
  if (isTimeoutShort) problems.push(`${timeout} the down-after-milliseconds of ${formatDuration(downAfterMs)}`);
  return problems;
}
