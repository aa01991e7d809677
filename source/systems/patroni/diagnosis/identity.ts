/** Detects members that cannot find each other, because etcd or Patroni advertises a wrong address or a duplicate name. */
import { formatList } from '../../../base/format.ts';
import { isLoopback } from '../../../base/members.ts';
import type { FindingCode } from '../../../model/finding.ts';
import { haveSeparateLoopbacks, isNameOf } from '../../clients/addresses.ts';
import { listRunningMembers } from '../../contract/diagnosis/examined-members.ts';
import { type MemberFact, recentLog } from '../../contract/diagnosis/facts.ts';
import { type Cause, namesOf, type Rule, type RuleInput, type Subject } from '../../contract/diagnosis/rule.ts';
import { storeSettings } from './facts.ts';

type Input = RuleInput<'patroni'>;

const memberSymptoms: readonly FindingCode[] = [
  'patroni.member-down',
  'patroni.member-refusing',
  'patroni.member-starting',
  'patroni.member-unhealthy',
  'patroni.member-unresponsive',
];
const replicaSymptoms: readonly FindingCode[] = [
  'patroni.not-streaming',
  'patroni.postgres-refused',
  'patroni.postgres-unavailable',
  'patroni.starting-over',
  'patroni.stream-dropped',
];

/** A time span that covers Patroni's last attempt. It retries within loop_wait plus retry_timeout, by default 10 s each. */
const lastAttemptMs = 30_000;

/** Returns what a container has just logged, or logged just before it exited. Lines before `since` are left out. */
function readLastLines(member: Subject, { read }: Input, since = 0): readonly string[] {
  const log = read(recentLog, member);
  if (log === null) return [];

  const from = Math.max(since, (member.details?.container.finishedAt ?? log.now) - lastAttemptMs);
  return log.lines.filter(({ at }) => at >= from).map(({ text }) => text);
}

/** Detects unreachable client URLs, which Patroni fetches from etcd and then uses (patroni/dcs/etcd.py, _get_machines_list). */
export const etcdAddressRule: Rule<'patroni'> = {
  when: 'trouble',
  explains: [
    ...memberSymptoms,
    'patroni.all-down',
    'patroni.dcs-unreachable',
    'patroni.in-recovery',
    'patroni.leader-unknown',
    'patroni.no-leader',
    'patroni.state-unknown',
  ],
  find(input) {
    const failures = input.coordinators.map((server) => findFailedUrl(server, input));
    const [first] = failures;
    // One address that works is enough for Patroni.
    if (first == null || failures.includes(null)) return [];

    const servers = namesOf(input.coordinators);
    const othersNote = servers.length > 1 ? `, and likewise for ${formatList(servers.slice(1))}` : '';
    const upCommand = input.snapshot.project?.upCommand;
    const apply = upCommand === undefined ? 'restart etcd and Patroni.' : `run: ${upCommand}`;
    return [
      {
        code: 'patroni.etcd-address',
        members: first.clients,
        text: `${servers[0]} advertises ${first.url} to its clients, which ${formatList(first.clients)} cannot reach`,
        evidence: [
          `${first.clients[0]} is configured for ${first.workingUrl}, but its log shows that it follows that address`,
        ],
        fix: `Set --advertise-client-urls (ETCD_ADVERTISE_CLIENT_URLS) of ${servers[0]} to ${first.workingUrl}${othersNote}. Then ${apply}`,
      },
    ];
  },
};

/** `url` is what etcd advertises, `workingUrl` what it should advertise, and `clients` the Patroni members that fail. */
type FailedUrl = { readonly url: string; readonly workingUrl: string; readonly clients: readonly string[] };

/** Checks whether one etcd member advertises only wrong URLs, at each of which a Patroni member's log shows a failure. */
function findFailedUrl({ name: server, details }: Subject, input: Input): FailedUrl | null {
  const status = input.snapshot.etcd?.find(({ name }) => name === server)?.reading.value;
  const advertised = status?.roster?.find(({ memberId }) => memberId === status.memberId)?.clientUrls ?? [];
  const urls = advertised.map((url) => URL.parse(url)).filter((url) => url !== null);
  const [firstUrl] = urls;
  if (firstUrl === undefined || details === null) return null;

  const clients: string[] = [];
  let workingUrl = '';
  for (const client of input.members) {
    const lines = readLastLines(client, input, details.container.startedAt ?? 0);
    const failures = lines.filter((line) => /Failed to get list of machines from|Request to server/.test(line));
    const failsAtEveryUrl = urls.every(({ origin }) => failures.some((line) => line.includes(origin)));
    const store = failsAtEveryUrl ? input.read(storeSettings, client) : null;
    if (store === null) continue;

    const configured = store.addresses.map((address) => URL.parse(`${firstUrl.protocol}//${address}`));
    // Of the etcd addresses in Patroni's configuration, find the one that names this etcd member.
    const configuredUrl = configured.find((url) => url !== null && isNameOf(url.hostname, details));
    const port = configuredUrl?.port || '2379';
    // If an advertised URL is correct, the network caused the failure, which this rule does not report.
    const isRight = (url: URL): boolean =>
      configured.some((other) => other?.host === url.host) || (isNameOf(url.hostname, details) && url.port === port);
    if (urls.some(isRight)) continue;

    clients.push(client.name);
    workingUrl = `${firstUrl.protocol}//${configuredUrl?.hostname ?? server}:${port}`;
  }
  return clients.length === 0 ? null : { url: firstUrl.origin, workingUrl, clients };
}

export const sharedNameRule: Rule<'patroni'> = {
  when: 'trouble',
  explains: [
    ...memberSymptoms,
    ...replicaSymptoms,
    'patroni.failover-obstacle',
    'patroni.in-recovery',
    'patroni.leader-not-monitored',
    'patroni.multiple-primaries',
    'patroni.split-brain',
  ],
  find(input) {
    const causes: Cause[] = [];
    for (const [name, namesakes] of Map.groupBy(input.members, (member) => findPatroniName(member, input))) {
      if (!name || namesakes.length < 2) continue;
      const members = namesOf(namesakes);
      causes.push({
        code: 'patroni.duplicate-name',
        members,
        text: `${formatList(members)} have the same name in Patroni, which takes them for one member`,
        evidence: [`each calls itself ${name}`],
        fix: 'Give each member a `name` (PATRONI_NAME) of its own, and apply the change. Leave the name to the member that has the latest data, because the leader key goes by it.',
      });
    }
    return causes;
  },
};

/**
 * Returns the member's name in Patroni: from the REST API, the log (patroni/__main__.py, ensure_unique_name) or the
 * environment. The configuration file is not read, because a start script often replaces the name in it.
 */
function findPatroniName(member: Subject<'patroni'>, input: Input): string | undefined {
  const { details, polled } = member;
  if (details === null) return undefined;
  if (polled.reading.status === 'ok') return polled.reading.value?.name;

  const log = readLastLines(member, input).join('\n');
  return /already a node named '([^']+)' running/.exec(log)?.[1] ?? details.env.PATRONI_NAME;
}

/** The running members that certainly have another loopback interface than this one. */
const remotePeers: MemberFact<readonly string[]> = {
  name: 'patroni.remote-peers',
  describe: (member) => `the addresses of the peers of ${member}`,
  read: async (member, context) =>
    listRunningMembers('patroni', context)
      .filter((peer) => haveSeparateLoopbacks(member, peer))
      .map(({ access }) => access.member.name),
};

/** Detects a leader that advertises a loopback address, or a host name that its replicas cannot resolve. */
export const leaderAddressRule: Rule<'patroni'> = {
  when: 'trouble',
  explains: [...replicaSymptoms, 'patroni.member-starting', 'patroni.member-unhealthy'],
  find(input) {
    const leaders = input.clustersOf('patroni').map(({ leader }) => leader);
    const leader = input.members.find(({ name, isRunning }) => isRunning && leaders.includes(name));
    const status = leader?.polled.reading.value;
    const host = status?.cluster?.members.find((member) => member.name === status.name)?.host;
    if (leader === undefined || !host || isNameOf(host, leader.details)) return [];

    const { name } = leader;
    const cannotResolve = (replica: Subject): boolean =>
      readLastLines(replica, input).some((line) => line.includes(`could not translate host name "${host}"`));
    const replicas = input.members.filter((member) => input.read(remotePeers, leader)?.includes(member.name));
    const members = namesOf(replicas.filter((replica) => isLoopback(host) || cannotResolve(replica)));
    if (members.length === 0) return [];

    return [
      {
        code: 'patroni.advertised-address',
        members,
        text: `the leader ${name} advertises ${host}, at which ${formatList(members)} cannot reach it`,
        evidence: [`GET /cluster lists ${name} with the host ${host}`],
        fix: `On each member, set the host in postgresql.connect_address (PATRONI_POSTGRESQL_CONNECT_ADDRESS) to one that the others can reach, such as its service's name, and apply the change.`,
      },
    ];
  },
};
