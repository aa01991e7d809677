/**
 * Explains why a backend has no server: its health check may use the wrong port, or disagree with the member about TLS.
 * This compares HAProxy's configuration with how paws-top reaches the member, and sends no request.
 */
import { formatList } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { ExaminedMember } from '../clients/connection.ts';
import { resolveContainerPort } from '../clients/connection-strings.ts';
import { resolveClientPort } from '../clients/listening.ts';
import type { Cause, CauseContext, CauseSearch } from '../contract/diagnosis/cause-search.ts';
import type { DiscoveryRules } from '../find/discovery-types.ts';
import { parseAddressPort } from '../find/ports.ts';
import { type ConfiguredServer, parseServers } from './configuration.ts';
import { readProxySections } from './read-sections.ts';
import { directiveArguments, findCheckOption, type HaproxySection, lastOptionValue } from './sections.ts';
import { type HaproxyBackend, listActiveServers } from './stats.ts';

/** Where a health check connects to, and how. */
export type CheckTarget = {
  readonly protocol: 'http' | 'other';
  readonly port: number;
  readonly usesTls: boolean;
  /** The rule that makes the connection, such as `http-check connect`; null if the server's options do. */
  readonly connectRule: string | null;
  /** The server's options already say how its certificate is verified. */
  readonly hasVerification: boolean;
};

/** The listener that tells a member's role: Patroni's REST API, or Redis itself. `databasePort` is that of Patroni's PostgreSQL. */
export type RoleListener = {
  readonly port: number;
  readonly usesTls: boolean;
  readonly databasePort: number | null;
};

type Mismatch = {
  /** Worded to follow "the health check", such as `asks port 5432`. */
  readonly mistake: string;
  /** What the members offer instead, such as `Redis has TLS off`. */
  readonly fact: string;
  readonly change: string;
};

export const createCheckTargetSearch = (discovery: DiscoveryRules): CauseSearch => ({
  what: "whether HAProxy's health check fits its servers",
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
  const empty = backends.filter((backend) => listActiveServers(backend).length === 0);
  if (details === null || empty.length === 0) return [];

  const sections = await readProxySections(platform, details, discovery);
  const failures = empty.flatMap((backend) => listFailures(backend, sections, context));
  const [first] = failures;
  if (first === undefined) return [];

  // Backends usually share their mistake, and one reload should repair them all.
  const { mistake, fact, change } = first.mismatch;
  const withSameFix = failures.filter(({ mismatch }) => mismatch.change === change);
  const members = formatList([...new Set(withSameFix.map(({ member }) => member))]);
  const names = [...new Set(withSameFix.map(({ backend }) => backend))];
  return [
    {
      code: 'haproxy.check-mismatch',
      member: proxy,
      text: `the health check of ${proxy} ${mistake}, but ${fact} on ${members}`,
      evidence: [`${first.member} answers paws-top, and fails the check with ${first.result}`],
      fix: `In ${names.length > 1 ? 'backends' : 'backend'} ${formatList(names)}, ${change}, and reload HAProxy.`,
    },
  ];
}

type Failure = Readonly<{ backend: string; member: string; result: string; mismatch: Mismatch }>;

function listFailures(
  backend: HaproxyBackend,
  sections: readonly HaproxySection[],
  context: CauseContext,
): readonly Failure[] {
  const section = sections.find(({ kind, name }) => kind !== 'frontend' && name === backend.name);
  if (section === undefined) return [];

  const failures: Failure[] = [];
  for (const configured of parseServers(section)) {
    const server = backend.servers.find(({ name }) => name === configured.name);
    // HAProxy puts `* ` before the last result while another check is running.
    const result = server?.check?.replace('* ', '');
    // A check that passes, or gets a status code (L7STS), has the right port and the right TLS.
    if (server === undefined || result === undefined || /OK|L7STS/.test(result)) continue;

    const access = context.access.find(({ member }) => findMemberByAddress([member], server.address) !== null);
    if (access === undefined) continue;

    const target = parseCheckTarget(section, configured);
    const listener = findRoleListener(access, context);
    const mismatch = target && listener && compareCheck(target, listener, result);
    if (mismatch !== null) failures.push({ backend: backend.name, member: access.member.name, result, mismatch });
  }
  return failures;
}

/** Returns null for a member with a known problem, because only one that answers paws-top proves where and how it listens. */
function findRoleListener(access: MemberAccess, { containers, hasKnownProblem }: CauseContext): RoleListener | null {
  const { system, name, container } = access.member;
  const details = containers.find((candidate) => candidate.container.name === container);
  if (details === undefined || hasKnownProblem(system, name)) return null;

  if (system === 'redis')
    return {
      port: resolveClientPort(access, containers, 6_379).port,
      usesTls: access.tls !== false,
      databasePort: null,
    };
  if (system !== 'patroni') return null;
  return {
    port: resolveContainerPort(access.endpoint, details, 8_008),
    usesTls: access.tls !== false,
    databasePort: resolveClientPort(access, containers, 5_432).port,
  };
}

/** A check inherits `ssl` from its server line only if it has no `port` of its own (configuration manual, "check-ssl"). */
function checksWithTls(options: ConfiguredServer['options']): boolean {
  const isOn = (option: string): boolean => options.lastIndexOf(option) > options.lastIndexOf(`no-${option}`);
  const inheritsTls = isOn('ssl') && !options.includes('port') && !options.includes('no-check-ssl');
  return isOn('check-ssl') || inheritsTls;
}

/** Returns null for a check that goes to another host, or whose TLS is not certain. */
export function parseCheckTarget({ lines }: HaproxySection, server: ConfiguredServer): CheckTarget | null {
  const { address, options } = server;
  const [kind] = findCheckOption(lines) ?? [];
  const family = kind === 'httpchk' ? 'http-check' : 'tcp-check';
  // A `connect` rule, such as `http-check connect port 8008 ssl`, may override the options of the server line.
  const [rule, secondRule] = directiveArguments(lines, family, 'connect');
  const goesToOtherHost = [...options, ...(rule ?? [])].includes('addr');
  if (kind === undefined || secondRule !== undefined || goesToOtherHost) return null;

  const serverUsesTls = checksWithTls(options);
  const ruleUsesTls = rule?.includes('ssl') === true;
  // With the keyword `default`, a rule takes over the server's options.
  const ruleIgnoresServer = rule !== undefined && !rule.includes('default');
  if (serverUsesTls && ruleIgnoresServer && !ruleUsesTls) return null;

  const ownPort = lastOptionValue(rule ?? [], 'port') ?? lastOptionValue(options, 'port');
  const port = Number(ownPort ?? parseAddressPort(address));
  if (!port) return null;
  return {
    protocol: kind === 'httpchk' ? 'http' : 'other',
    port,
    usesTls: ruleUsesTls || serverUsesTls,
    connectRule: ruleUsesTls || ruleIgnoresServer || rule?.includes('port') ? `${family} connect` : null,
    hasVerification: options.includes('verify') || options.includes('ca-file'),
  };
}

/**
 * Returns how a failed check differs from the member's listener; null if no difference is certain to be the cause.
 * `result` is that of the check, such as `L4CON` for a refused connection (management guide, 9.1 "CSV format").
 */
export function compareCheck(check: CheckTarget, listener: RoleListener, result: string): Mismatch | null {
  const isPatroni = listener.databasePort !== null;
  // Only an HTTP check of Patroni, or another kind of check of Redis, is meant for this listener.
  if (isPatroni !== (check.protocol === 'http')) return null;

  const listenerName = isPatroni ? "Patroni's API" : 'Redis';
  const place = check.connectRule === null ? 'each server line' : `\`${check.connectRule}\``;
  if (check.port !== listener.port) {
    // Another port may be that of a script which reports the role, unless it is closed.
    const isWrong = isPatroni && (check.port === listener.databasePort || result === 'L4CON');
    if (!isWrong) return null;
    const change = `set \`port ${listener.port}\` on ${place}`;
    return { mistake: `asks port ${check.port}`, fact: `${listenerName} listens on ${listener.port}`, change };
  }
  if (check.usesTls === listener.usesTls) return null;

  if (check.usesTls) {
    const change = check.connectRule === null ? `add \`no-check-ssl\` to ${place}` : `remove \`ssl\` from ${place}`;
    return { mistake: 'uses TLS', fact: `${listenerName} has TLS off`, change };
  }

  return { mistake: 'does not use TLS', fact: `${listenerName} requires it`, change: adviseToAddTls(check, place) };
}

function adviseToAddTls({ connectRule, hasVerification }: CheckTarget, place: string): string {
  if (hasVerification) return `add \`${connectRule === null ? 'check-ssl' : 'ssl'}\` to ${place}`;
  // By default, HAProxy does not start without a CA for a server that it reaches over TLS (manual, "ssl-server-verify").
  return connectRule === null
    ? `add \`check-ssl verify none\` to ${place} (or \`check-ssl ca-file\` with the CA's path)`
    : `add \`ssl\` to ${place} and \`verify none\` (or \`ca-file\` with its CA) to each server line`;
}
