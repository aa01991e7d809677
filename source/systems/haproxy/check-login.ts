/** Finds a health check that Redis rejects, by logging in as the check does. */
import { StackError } from '../../base/errors.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { Credentials, MemberAccess } from '../../model/access.ts';
import type { FactContext, MemberFact } from '../contract/diagnosis/facts.ts';
import type { Cause, Rule, RuleInput, Subject } from '../contract/diagnosis/rule.ts';
import { type DiscoveryRules, noCredentials } from '../find/discovery-types.ts';
import { readProxySections } from './read-sections.ts';
import { directiveArguments, findCheckOption, type HaproxyConfigLine } from './sections.ts';
import { type HaproxyBackend, listActiveServers } from './stats.ts';

export const createCheckLoginRule = (discovery: DiscoveryRules): Rule<'haproxy'> => ({
  when: 'trouble',
  explains: ['haproxy.no-server'],
  find: (input) => input.members.flatMap((proxy) => examineProxy(proxy, discovery, input)),
});

function examineProxy(proxy: Subject<'haproxy'>, discovery: DiscoveryRules, input: RuleInput): readonly Cause[] {
  for (const backend of proxy.status?.routes ?? []) {
    const server = findRejectingServer(backend, input);
    const login = server && input.read(rejectedLogin(discovery, backend.name, server), proxy);
    if (!login) continue;

    return [
      {
        code: 'haproxy.check-rejected',
        member: proxy.name,
        text: `${server} requires a password, and the health check of ${proxy.name} ${login.hasPassword ? 'sends a wrong one' : 'sends none'}`,
        evidence: [`${server} rejects a PING with the check's login`],
        fix: adviseOnLogin(backend.name, login),
      },
    ];
  }
  return [];
}

/** Names a Redis server of an empty backend that HAProxy reaches, but whose reply fails the check (L7RSP, L7TOUT). */
function findRejectingServer(backend: HaproxyBackend, { snapshot }: RuleInput): string | undefined {
  if (listActiveServers(backend).length > 0) return undefined;

  const reached = backend.servers.filter(({ check }) => check?.includes('L7'));
  return snapshot.redis?.find((node) =>
    reached.some(({ address, name }) => findMemberByAddress([node], address ?? name)),
  )?.name;
}

type RejectedLogin = Pick<CheckLogin, 'kind'> & { readonly hasPassword: boolean };

/** How a backend's check logs in, if the server rejects that; otherwise null. */
const rejectedLogin = (
  discovery: DiscoveryRules,
  backend: string,
  server: string,
): MemberFact<RejectedLogin | null> => ({
  name: `haproxy.check-login ${backend}`,
  describe: (member) => `whether the health check of ${member} can log in`,
  async read({ platform, details }, context) {
    const sections = details === null ? [] : await readProxySections(platform, details, discovery);
    const check = parseCheckLogin(
      sections.find(({ kind, name }) => kind !== 'frontend' && name === backend)?.lines ?? [],
    );
    const node = context.access.find(({ member }) => member.system === 'redis' && member.name === server);
    if (check === null || node === undefined || !(await isRejected(node, check.credentials, context))) return null;
    return { kind: check.kind, hasPassword: check.credentials.password !== null };
  },
});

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
async function isRejected(server: MemberAccess, credentials: Credentials, context: FactContext): Promise<boolean> {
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
function adviseOnLogin(backend: string, { kind, hasPassword }: RejectedLogin): string {
  if (hasPassword) return `In backend ${backend}, put the password of Redis into the AUTH line, and reload HAProxy.`;

  const change = {
    'redis-check': 'replace `option redis-check` with `option tcp-check` and these lines',
    'tcp-check': 'add these lines before the first `tcp-check send`',
    'tcp-check with connect': 'add these lines after `tcp-check connect`',
  }[kind];
  const rules = ['tcp-check send "AUTH PASSWORD\\r\\n"', 'tcp-check expect string +OK'];
  return [`In backend ${backend}, ${change}, and reload HAProxy:`, ...rules].join('\n');
}
