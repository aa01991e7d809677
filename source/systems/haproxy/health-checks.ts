/** Reads from a backend's health check which role it selects, and how long it takes to mark a server as up. */
import type { ProxyRoute } from '../clients/connection-strings.ts';
import { directiveArguments, findCheckOption, type HaproxyConfigLine, lastOptionValue } from './sections.ts';

export type BackendRole = ProxyRoute['role'];

/** Returns the role that passes a backend's health check: `writes` for a leader, `reads` for a replica, or else null. */
export function roleSelectedByHealthCheck(lines: readonly HaproxyConfigLine[]): BackendRole {
  const [kind, ...request] = findCheckOption(lines) ?? [];
  if (kind !== 'httpchk') return redisRole(lines);

  const uris = directiveArguments(lines, 'http-check', 'send')
    .map((args) => lastOptionValue(args, 'uri'))
    .filter((uri) => uri != null);
  const role = patroniRole(uris.at(-1) ?? request.find((arg) => arg.startsWith('/')) ?? '/');

  // If a check expects a failure status, every member without that role passes it, even if its database is down.
  const expected = directiveArguments(lines, 'http-check', 'expect').map(parseExpectation).at(-1);
  const isInverted = expected?.match === 'status' && expected.pattern === (expected.isNegated ? '200' : '503');
  if (!isInverted) return role;
  return role === 'writes' ? 'reads' : null;
}

/** Patroni's REST API returns 200 for these paths only in the corresponding role (patroni docs/rest_api.rst). */
function patroniRole(path: string): BackendRole {
  if (/^\/(primary|master|leader|read-write|)(\?|$)/.test(path)) return 'writes';
  return /^\/(replica|read-only|sync|async|quorum)/.test(path) ? 'reads' : null;
}

/** Finds the role in any `expect` line, since the last one may be the reply to QUIT (manual, "option tcp-check"). */
function redisRole(lines: readonly HaproxyConfigLine[]): BackendRole {
  let role: BackendRole = null;
  for (const args of directiveArguments(lines, 'tcp-check', 'expect')) {
    const { match, pattern, isNegated } = parseExpectation(args);
    const text = match === 'binary' ? Buffer.from(pattern, 'hex').toString() : pattern;
    const isMaster = text.includes('role:master');
    const isReplica = /role:slave|master_link_status:up/.test(text);
    const namesOneRole = isMaster !== isReplica;
    // A node without a working link may have either role.
    const isNegatedLinkCheck = isNegated && !text.includes('role:');
    if (!namesOneRole || isNegatedLinkCheck) continue;

    const acceptsMaster = isNegated ? isReplica : isMaster;
    role = acceptsMaster ? 'writes' : 'reads';
  }
  return role;
}

/** Each of these options takes one argument and may come before or after the match. */
const expectOptions = /^(comment|min-recv|ok-status|error-status|tout-status|on-success|on-error|status-code)$/;

/** Parses the arguments of `expect [options] [!] <match> <pattern>`. */
function parseExpectation(args: HaproxyConfigLine) {
  let index = 0;
  let isNegated = false;
  while (index < args.length) {
    if (args[index] === '!') {
      isNegated = !isNegated;
      index += 1;
    } else if (expectOptions.test(args[index] ?? '')) {
      index += 2;
    } else {
      break;
    }
  }
  return { match: args[index] ?? '', pattern: args[index + 1] ?? '', isNegated };
}

const defaultRise = 2;
const defaultIntervalMs = 2_000;
const msPerUnit = { us: 0.001, ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Returns how long a DOWN server can take to come up: one `downinter`, then `fastinter` for each further `rise` check. */
export function maxTimeToMarkUpMs(options: HaproxyConfigLine): number {
  // Both intervals default to `inter` (configuration manual, "inter").
  const interval = (name: string): number =>
    parseDurationMs(lastOptionValue(options, name) ?? lastOptionValue(options, 'inter')) ?? defaultIntervalMs;
  const rise = Number(lastOptionValue(options, 'rise')) || defaultRise;
  return interval('downinter') + (rise - 1) * interval('fastinter');
}

/**
 * Parses a duration such as `3s` or `500ms`. The default unit is milliseconds (manual, 2.5 "Time format"). Returns null
 * for a missing or invalid value.
 */
export function parseDurationMs(text: string | undefined): number | null {
  const [, amount, unit = 'ms'] = /^(\d+)(us|ms|s|m|h|d)?$/.exec(text ?? '') ?? [];
  if (amount === undefined) return null;
  return Number(amount) * msPerUnit[unit as keyof typeof msPerUnit];
}
