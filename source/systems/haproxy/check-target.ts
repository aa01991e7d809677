/**
 * Explains why a backend has no server: its health check may use the wrong port, or disagree with the member about TLS.
 * This compares HAProxy's configuration with how paws-top reaches the member, and sends no request.
 */
import { formatList } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import { resolveContainerPort } from '../clients/connection-strings.ts';
import { resolveClientPort } from '../clients/listening.ts';
import type { MemberFact } from '../contract/diagnosis/facts.ts';
import type { Cause, Rule, RuleInput, Subject } from '../contract/diagnosis/rule.ts';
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

type ServerCheck = { readonly backend: string; readonly server: string; readonly target: CheckTarget | null };

const configuredChecks = (discovery: DiscoveryRules): MemberFact<readonly ServerCheck[]> => ({
  name: 'haproxy.checks',
  describe: (member) => `the health checks of ${member}`,
  async read({ platform, details }) {
    const sections = details === null ? [] : await readProxySections(platform, details, discovery);
    return sections.flatMap((section) =>
      parseServers(section).map((server) => ({
        backend: section.name,
        server: server.name,
        target: parseCheckTarget(section, server),
      })),
    );
  },
});

const roleListener: MemberFact<RoleListener | null> = {
  name: 'role-listener',
  describe: (member) => `the port of ${member}`,
  async read({ access, details }, { containers }) {
    if (details === null) return null;

    const usesTls = access.tls !== false;
    if (access.member.system === 'redis')
      return { port: resolveClientPort(access, containers, 6_379).port, usesTls, databasePort: null };
    const databasePort = resolveClientPort(access, containers, 5_432).port;
    return { port: resolveContainerPort(access.endpoint, details, 8_008), usesTls, databasePort };
  },
};

export const createCheckTargetRule = (discovery: DiscoveryRules): Rule<'haproxy'> => ({
  when: 'trouble',
  explains: ['haproxy.no-server'],
  find: (input) => input.members.flatMap((proxy) => examineProxy(proxy, discovery, input)),
});

function examineProxy(subject: Subject<'haproxy'>, discovery: DiscoveryRules, input: RuleInput): readonly Cause[] {
  const proxy = subject.name;
  const empty = subject.status?.routes.filter((backend) => listActiveServers(backend).length === 0) ?? [];
  const failures = empty.flatMap((backend) =>
    listFailures(backend, input.read(configuredChecks(discovery), subject) ?? [], input),
  );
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
  checks: readonly ServerCheck[],
  { membersOf, read }: RuleInput,
): readonly Failure[] {
  // Only a member that answers paws-top proves where and how it listens.
  const members = [...membersOf('patroni'), ...membersOf('redis')].filter(({ isHealthy }) => isHealthy);
  const failures: Failure[] = [];
  for (const { name, address, check } of backend.servers) {
    // HAProxy puts `* ` before the last result while another check is running.
    const result = check?.replace('* ', '');
    const member = members.find(({ polled }) => findMemberByAddress([polled], address) !== null);
    // A check that passes, or gets a status code (L7STS), has the right port and the right TLS.
    if (member === undefined || result === undefined || /OK|L7STS/.test(result)) continue;

    const target = checks.find((other) => other.backend === backend.name && other.server === name)?.target;
    const listener = read(roleListener, member);
    const mismatch = target && listener && compareCheck(target, listener, result);
    if (mismatch) failures.push({ backend: backend.name, member: member.name, result, mismatch });
  }
  return failures;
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
