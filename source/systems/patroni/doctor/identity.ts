/** Detects members that cannot find each other, because etcd or Patroni advertises a wrong address or a duplicate name. */
import { formatList } from '../../../base/format.ts';
import { isLoopback } from '../../../base/members.ts';
import type { FindingCode } from '../../../model/finding.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import { haveSeparateLoopbacks, isNameOf } from '../../clients/addresses.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import {
  type Cause,
  type CauseContext,
  type CauseSearch,
  listContainers,
} from '../../contract/diagnosis/cause-search.ts';
import { readMemberConfig } from '../../find/config.ts';
import { patroniDiscovery } from '../discovery.ts';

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
async function readLastLines(details: ContainerDetails, { readLog }: CauseContext, since = 0): Promise<string[]> {
  const { lines, now } = await readLog(details);
  const from = Math.max(since, (details.container.finishedAt ?? now) - lastAttemptMs);
  return lines.filter(({ at }) => at >= from).map(({ text }) => text);
}

/** Detects unreachable client URLs, which Patroni fetches from etcd and then uses (patroni/dcs/etcd.py, _get_machines_list). */
export const etcdAddressSearch: CauseSearch = {
  what: 'whether Patroni can reach the addresses that etcd advertises',
  explains: [
    ...memberSymptoms,
    'patroni.all-down',
    'patroni.dcs-unreachable',
    'patroni.in-recovery',
    'patroni.leader-unknown',
    'patroni.no-leader',
    'patroni.state-unknown',
  ],
  async find(context) {
    const failures = await Promise.all(context.coordinators.map((server) => findFailedUrl(server, context)));
    const [first] = failures;
    // One address that works is enough for Patroni.
    if (first == null || failures.includes(null)) return [];

    const servers = context.coordinators.map(({ access }) => access.member.name);
    const othersNote = servers.length > 1 ? `, and likewise for ${formatList(servers.slice(1))}` : '';
    const upCommand = context.snapshot.project?.upCommand;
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
async function findFailedUrl({ access, details }: ExaminedMember, context: CauseContext): Promise<FailedUrl | null> {
  const status = context.snapshot.etcd?.find(({ name }) => name === access.member.name)?.reading.value;
  const advertised = status?.roster?.find(({ memberId }) => memberId === status.memberId)?.clientUrls ?? [];
  const urls = advertised.map((url) => URL.parse(url)).filter((url) => url !== null);
  const [firstUrl] = urls;
  if (firstUrl === undefined || details === null) return null;

  const clients: string[] = [];
  let workingUrl = '';
  for (const [name, client] of listContainers('patroni', context)) {
    const lines = await readLastLines(client, context, details.container.startedAt ?? 0);
    const failures = lines.filter((line) => /Failed to get list of machines from|Request to server/.test(line));
    const failsAtEveryUrl = urls.every(({ origin }) => failures.some((line) => line.includes(origin)));
    if (!failsAtEveryUrl) continue;

    const config = await readMemberConfig(context.platform, client, patroniDiscovery);
    const configured = (patroniDiscovery.cluster?.(config).store?.addresses ?? []).map((address) =>
      URL.parse(`${firstUrl.protocol}//${address}`),
    );
    // Of the etcd addresses in Patroni's configuration, find the one that names this etcd member.
    const configuredUrl = configured.find((url) => url !== null && isNameOf(url.hostname, details));
    const port = configuredUrl?.port || '2379';
    // If an advertised URL is correct, the network caused the failure, which this search does not report.
    const isRight = (url: URL): boolean =>
      configured.some((other) => other?.host === url.host) || (isNameOf(url.hostname, details) && url.port === port);
    if (urls.some(isRight)) continue;

    clients.push(name);
    workingUrl = `${firstUrl.protocol}//${configuredUrl?.hostname ?? access.member.name}:${port}`;
  }
  return clients.length === 0 ? null : { url: firstUrl.origin, workingUrl, clients };
}

export const sharedNameSearch: CauseSearch = {
  what: "whether Patroni's members have distinct names",
  explains: [
    ...memberSymptoms,
    ...replicaSymptoms,
    'patroni.failover-obstacle',
    'patroni.in-recovery',
    'patroni.leader-not-monitored',
    'patroni.multiple-primaries',
    'patroni.split-brain',
  ],
  async find(context) {
    const named = await Promise.all(
      [...listContainers('patroni', context)].map(async ([member, details]) => ({
        member,
        name: await readPatroniName(member, details, context),
      })),
    );
    const causes: Cause[] = [];
    for (const [name, namesakes] of Map.groupBy(named, (entry) => entry.name)) {
      if (!name || namesakes.length < 2) continue;
      const members = namesakes.map(({ member }) => member);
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
async function readPatroniName(
  member: string,
  details: ContainerDetails,
  context: CauseContext,
): Promise<string | undefined> {
  const reading = context.snapshot.patroni?.find(({ name }) => name === member)?.reading;
  if (reading?.status === 'ok') return reading.value?.name;

  const lines = await readLastLines(details, context);
  return /already a node named '([^']+)' running/.exec(lines.join('\n'))?.[1] ?? details.env.PATRONI_NAME;
}

/** Detects a leader that advertises a loopback address, or a host name that its replicas cannot resolve. */
export const leaderAddressSearch: CauseSearch = {
  what: 'whether the replicas can reach the address that the leader advertises',
  explains: [...replicaSymptoms, 'patroni.member-starting', 'patroni.member-unhealthy'],
  async find(context) {
    const leaders = context.clustersOf('patroni').map(({ leader }) => leader);
    const leader = context.running.find(({ access }) => leaders.includes(access.member.name));
    const name = leader?.access.member.name;
    const status = context.snapshot.patroni?.find((member) => member.name === name)?.reading.value;
    const host = status?.cluster?.members.find((member) => member.name === status.name)?.host;
    if (leader === undefined || !host || isNameOf(host, leader.details)) return [];

    const members: string[] = [];
    for (const replica of context.running.filter((member) => haveSeparateLoopbacks(leader, member))) {
      const lines = replica.details === null ? [] : await readLastLines(replica.details, context);
      const isUnresolved = lines.some((line) => line.includes(`could not translate host name "${host}"`));
      if (isLoopback(host) || isUnresolved) members.push(replica.access.member.name);
    }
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
