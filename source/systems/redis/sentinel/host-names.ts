/**
 * Detects Sentinels that stall on host names. With resolve-hostnames, a Sentinel blocks on a look-up before each
 * attempt to reconnect (src/sentinel.c, sentinelReconnectInstance). The engine passes a stopped container's name on to
 * the outside resolver. If that takes over 2 s to deny it, the Sentinel stays in TILT mode (redis/redis#12753).
 */
import { isIP } from 'node:net';
import { findMemberByAddress, hostOfAddress } from '../../../base/members.ts';
import type { Finding } from '../../../model/finding.ts';
import { createReason } from '../../../model/member-reasons.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import type { CauseContext, CauseSearch } from '../../contract/diagnosis/cause-search.ts';

/** Whether a Sentinel resolves names through the engine, which forgets a stopped container's name, unlike DNS. */
export function mayLoseNames({ platform, details }: ExaminedMember): boolean {
  if (details === null || platform.hasChangingAddresses || details.origin.isReplaceable) return false;
  // An entry of extra_hosts outlasts a stopped container. One such as host.docker.internal names no member.
  const hasFixedNames = details.extraHosts?.some((name) => !name.endsWith('.internal'));
  return !hasFixedNames && details.container.network !== 'host';
}

export const hostNamesFix =
  'Give the Redis nodes static addresses, put those into `sentinel monitor`, and remove resolve-hostnames and announce-hostnames.';

/** Creates a note, not a problem, because a failover works with a quick resolver. The verdict merges equal texts. */
export function createHostNamesNote(sentinel: string): Finding {
  const text =
    "a failover may stall: the Sentinels look up host names, and a stopped container's name does not resolve";
  return createReason('sentinel.host-names', 'ok', sentinel, text, hostNamesFix);
}

const failedLookUpPattern = /Failed to resolve hostname '([\w.-]+)'/;
/** How much of the log is searched. One stall may consist of several look-ups, and only some of them are logged. */
const stallWindowMs = 60_000;

export const unresolvedNameSearch: CauseSearch = {
  what: 'what stalls the Sentinels',
  explains: [
    'redis.leader-down',
    'redis.no-leader',
    'sentinel.failover-in-progress',
    'sentinel.member-not-polled',
    'sentinel.member-unresponsive',
    'sentinel.no-quorum',
    'sentinel.quorum-check-failed',
    'sentinel.replica-unreachable',
    'sentinel.state-unknown',
    'sentinel.tilt',
  ],
  async find(context) {
    const hosts = await Promise.all(context.running.map((sentinel) => findStallingName(sentinel, context)));
    const host = hosts.find((name) => name !== null);
    if (host === undefined) return [];

    const members = context.running.filter((_, index) => hosts[index] !== null).map(({ access }) => access.member.name);
    const subject = members.length > 1 ? `${members.length} Sentinels stall` : `${members[0]} stalls`;
    return [
      {
        code: 'sentinel.name-unresolved',
        text: `${host} does not resolve, so ${subject} and cannot fail over`,
        evidence: [`${members[0]} logs: Failed to resolve hostname '${host}', and then +tilt`],
        fix: adviseOnName(host, context),
      },
    ];
  },
};

/** Returns a name that failed to resolve between two `+tilt` lines. A pause or a clock jump logs only one `+tilt`. */
async function findStallingName({ details }: ExaminedMember, { readLog }: CauseContext): Promise<string | null> {
  if (details === null) return null;

  const { lines, now } = await readLog(details);
  const recent = lines.filter(({ at }) => now - at < stallWindowMs).map(({ text }) => text);
  const isStall = (text: string): boolean => text.includes('+tilt');
  const between = recent.slice(recent.findIndex(isStall), recent.findLastIndex(isStall));
  return between.map((text) => failedLookUpPattern.exec(text)?.[1]).findLast(Boolean) ?? null;
}

/**
 * Advises how to make the name resolve again. Turning resolve-hostnames off would also end the stalls, but the old
 * master then does not return as a replica (tested with Redis 8.0).
 */
function adviseOnName(host: string, { snapshot, report, memberNames }: CauseContext): string {
  const node = findMemberByAddress(snapshot.redis ?? [], host)?.name;
  const isMaster = report.verdict.reasons.some(({ code, member }) => code === 'redis.leader-down' && member === node);
  if (!isMaster) return `Make ${host} resolve again: start it, or add it to /etc/hosts on every Sentinel.`;

  const sentinels = (snapshot.sentinel ?? []).filter(({ name }) => memberNames.includes(name));
  const masters = sentinels.flatMap(({ reading }) => reading.value?.masters ?? []);
  // A stopped container has given up its address, so an address that matches no member may be its last one.
  const possibleMasters = masters.filter(({ address }) => {
    const owner = findMemberByAddress(snapshot.redis ?? [], address)?.name;
    return owner === undefined || owner === node;
  });
  const [address = '', otherAddress] = new Set(possibleMasters.map((master) => hostOfAddress(master.address)));
  const step =
    isIP(address) !== 0 && otherAddress === undefined
      ? `run: echo ${address} ${host} >> /etc/hosts`
      : `add ${host} with its last address to /etc/hosts.`;
  return `As root on every Sentinel, ${step}\nWait for the failover. Only then start ${node}, and remove that line.`;
}
