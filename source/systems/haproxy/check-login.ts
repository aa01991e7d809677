/** Finds a health check that Redis rejects, by logging in as the check does. */
import { StackError } from '../../base/errors.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { Credentials, MemberAccess } from '../../model/access.ts';
import type { ExaminedMember } from '../clients/connection.ts';
import type { Cause, CauseContext, CauseSearch } from '../contract/diagnosis/cause-search.ts';
import { type DiscoveryRules, noCredentials } from '../find/discovery-types.ts';
import { readProxySections } from './read-sections.ts';
import { directiveArguments, findCheckOption, type HaproxyConfigLine } from './sections.ts';
import { type HaproxyBackend, listActiveServers } from './stats.ts';

export const createCheckLoginSearch = (discovery: DiscoveryRules): CauseSearch => ({
  what: "whether HAProxy's health check can log in",
  explains: ['haproxy.no-server'],
  async find(context) {
    const causes = await Promise.all(context.running.map((proxy) => examineProxy(proxy, discovery, context)));
    return causes.flat();
  },
});

async function examineProxy(
  { platform, details, access }: ExaminedMember,
  discovery: DiscoveryRules,
  context: CauseContext,
): Promise<readonly Cause[]> {
  const proxy = access.member.name;
  const backends = context.snapshot.haproxy?.find(({ name }) => name === proxy)?.reading.value?.routes ?? [];
  for (const backend of backends) {
    const server = findRejectingServer(backend, context);
    if (server === undefined || details === null) continue;

    const sections = await readProxySections(platform, details, discovery);
    const section = sections.find(({ kind, name }) => kind !== 'frontend' && name === backend.name);
    const check = parseCheckLogin(section?.lines ?? []);
    if (check === null || !(await isRejected(server, check.credentials, context))) continue;

    const mistake = check.credentials.password === null ? 'sends none' : 'sends a wrong one';
    return [
      {
        code: 'haproxy.check-rejected',
        member: proxy,
        text: `${server.member.name} requires a password, and the health check of ${proxy} ${mistake}`,
        evidence: [`${server.member.name} rejects a PING with the check's login`],
        fix: adviseOnLogin(backend.name, check),
      },
    ];
  }
  return [];
}

/** Returns a Redis server of an empty backend that HAProxy reaches, but whose reply fails the check (L7RSP, L7TOUT). */
function findRejectingServer(backend: HaproxyBackend, { access }: CauseContext): MemberAccess | undefined {
  if (listActiveServers(backend).length > 0) return undefined;

  const reached = backend.servers.filter(({ check }) => check?.includes('L7'));
  return access.find(
    ({ member }) =>
      member.system === 'redis' && reached.some(({ address, name }) => findMemberByAddress([member], address ?? name)),
  );
}

type CheckLogin = {
  readonly kind: 'redis-check' | 'tcp-check' | 'tcp-check with connect';
  readonly credentials: Credentials;
};

/** Returns how a backend's check logs in; null if it is no check of Redis, or sends what cannot be read here. */
export function parseCheckLogin(lines: readonly HaproxyConfigLine[]): CheckLogin | null {
  const [option] = findCheckOption(lines) ?? [];
  if (option === 'redis-check') return { kind: option, credentials: noCredentials };

  const rules = directiveArguments(lines, 'tcp-check');
  // The data of `send-binary` and `send-lf` is not plain text, so a login in it cannot be read.
  if (option !== 'tcp-check' || rules.some(([action]) => action?.startsWith('send-'))) return null;
  // A check with its own `port` or `addr` queries another server, such as a Sentinel.
  if (lines.some((line) => line.includes('port') || line.includes('addr'))) return null;

  const kind = rules.some(([action]) => action === 'connect') ? 'tcp-check with connect' : 'tcp-check';
  const sent = directiveArguments(rules, 'send')
    .map(([data]) => data)
    .join('');
  if (!/\bAUTH\b/i.test(sent)) return { kind, credentials: noCredentials };

  // Matches `AUTH [USER] PASSWORD` as the first command, without quotes.
  const [, username = null, password] = /^AUTH (?:([^\s"']+) )?([^\s"']+)\r\n/i.exec(sent) ?? [];
  return password === undefined ? null : { kind, credentials: { username, password } };
}

/** Tries the check's login on the server. HAProxy's own checks already fail there, so one more attempt does no harm. */
async function isRejected(server: MemberAccess, credentials: Credentials, context: CauseContext): Promise<boolean> {
  if (context.probesClients === false) return false;
  try {
    await context.inspections.get('redis')?.probeAsClient?.({ ...server, credentials }, 'reads');
    return false;
  } catch (error) {
    if (error instanceof StackError && error.kind === 'unauthorized') return true;
    throw error;
  }
}

/** If a check has a `connect` rule, HAProxy does not start with a `send` before it (manual, "tcp-check connect"). */
function adviseOnLogin(backend: string, { kind, credentials }: CheckLogin): string {
  if (credentials.password !== null)
    return `In backend ${backend}, put the password of Redis into the AUTH line, and reload HAProxy.`;

  const change = {
    'redis-check': 'replace `option redis-check` with `option tcp-check` and these lines',
    'tcp-check': 'add these lines before the first `tcp-check send`',
    'tcp-check with connect': 'add these lines after `tcp-check connect`',
  }[kind];
  const rules = ['tcp-check send "AUTH PASSWORD\\r\\n"', 'tcp-check expect string +OK'];
  return [`In backend ${backend}, ${change}, and reload HAProxy:`, ...rules].join('\n');
}
