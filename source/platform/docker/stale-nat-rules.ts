import { join } from 'node:path';
import { lastOutputLines, type RunSubprocess } from '../../base/process/run.ts';
import { readTextOrNull } from '../address.ts';
import { cidrsOverlap } from '../networks.ts';

/** Matches a masquerade rule for a bridge with Docker's naming pattern, so other programs' rules are never touched. */
const masqueradeRule = /^-A (POSTROUTING -s (\S+) ! -o (br-[0-9a-f]{12}) -j MASQUERADE)$/;

/**
 * Finds masquerade rules for these subnets that refer to a deleted bridge; null without root or iptables. A restarted
 * engine leaves such rules behind when it removes a network (tested on Docker 20.10). On a new network with the same
 * subnet, they make connections between members appear to come from the gateway.
 */
export async function readStaleNatRules(
  run: RunSubprocess,
  subnets: readonly string[],
  root = '/',
): Promise<readonly string[] | null> {
  // Traffic between members is subject to NAT only if this setting is on (kernel, ip-sysctl, bridge-nf-call-iptables).
  if (readTextOrNull(join(root, 'proc/sys/net/bridge/bridge-nf-call-iptables'))?.trim() !== '1') return [];
  if (process.getuid?.() !== 0) return null;
  const saved = await run(['iptables-save', '-t', 'nat'], { timeoutMs: 2_000 });
  return saved.exitCode === 0 ? findStaleNatRules(saved.stdout, subnets, root) : null;
}

export function findStaleNatRules(saved: string, subnets: readonly string[], root: string): readonly string[] {
  // Use /proc, because /sys may show another network namespace, in which a bridge in use would seem to be gone.
  const interfaceTable = readTextOrNull(join(root, 'proc/self/net/dev'));
  if (interfaceTable === null) return [];

  const staleRules: string[] = [];
  for (const line of saved.split('\n')) {
    const [, rule = '', subnet = '', bridge = ''] = masqueradeRule.exec(line) ?? [];
    const affectsStack = subnets.some((stackSubnet) => cidrsOverlap(stackSubnet, subnet));
    if (affectsStack && !interfaceTable.includes(`${bridge}:`)) staleRules.push(rule);
  }
  return staleRules;
}

/** Deletes the rules. Returns the error message of the first one that fails, or null if all were deleted. */
export async function removeStaleNatRules(run: RunSubprocess, rules: readonly string[]): Promise<string | null> {
  for (const rule of rules) {
    const argv = ['iptables', '-w', '5', '-t', 'nat', '-D', ...rule.split(' ')];
    const removed = await run(argv, { timeoutMs: 10_000 });
    if (removed.exitCode !== 0) return lastOutputLines(removed, 1);
  }
  return null;
}
