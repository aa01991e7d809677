/**
 * Shell scripts that a sidecar runs in a member's or host's network namespace. A fault's script prints when it took
 * effect, or an error on its last line. Our chains and qdiscs have unique names, so cleanup removes nothing else.
 */
import { isIPv4, isIPv6 } from 'node:net';
import { StackError } from '../../base/errors.ts';

const partitionChain = 'PAWS-TOP-CUT';
const lossChain = 'PAWS-TOP-LOSS';
const macChain = 'PAWS-TOP-MAC';
const blackholeChain = 'PAWS-TOP-HOLE';
const hostChain = 'PAWS-TOP-HOST';
/** The handles that identify our qdiscs, the packet queues that tc attaches to an interface. */
const delayQueue = '7a07';
const rateQueue = '7a08';

/**
 * Shared shell functions. `restore` atomically installs one chain ahead of the existing rules. Its arguments: the
 * chain, the iptables variants (tried until the kernel supports one), the rules (one per line), the hooks (INPUT and
 * OUTPUT by default). `applied` prints the current time, and `outer` lists the network interfaces except lo.
 */
const scriptPrelude = `
set -u
restore() {
  chain=$1 variants=$2 rules=$3 hooks=\${4:-INPUT OUTPUT}
  for variant in $variants; do
    jumps=
    for hook in $hooks; do
      $variant -w 5 -C $hook -j $chain 2>/dev/null || jumps="$jumps-I $hook 1 -j $chain
"
    done
    output=$(printf '*filter\\n:%s - [0:0]\\n%s%sCOMMIT\\n' "$chain" "$rules" "$jumps" | $variant-restore -w 5 --noflush 2>&1) && return 0
  done
  echo "$output"
  return 1
}
ipv4='iptables-nft iptables-legacy'
ipv6='ip6tables-nft ip6tables-legacy'
applied() { echo "at $(date +%s.%N)"; }
outer() { for link in /sys/class/net/*; do link=\${link##*/}; [ "$link" = lo ] || [ ! -e "/sys/class/net/$link/ifindex" ] || echo "$link"; done; }
`;

/** A peer's IP address and, if the engine reports it, the MAC address of its network interface. */
export type PeerAddress = { readonly address: string; readonly mac: string | null };

/**
 * Drops all packets to and from these addresses, including established connections, and packets from these MAC
 * addresses. The MAC rules are needed after an engine was killed: stale rules then remain in the host's nat table, and
 * members of a new network on the same subnet see each other under the gateway's address, which is also the host's.
 * @throws StackError `internal` for an invalid address
 */
export function partitionScript(peers: readonly PeerAddress[]): string {
  const addresses = peers.map(({ address }) => address);
  const macs = [...new Set(peers.map(({ mac }) => mac).filter((mac) => mac != null))];
  const invalid =
    addresses.find((address) => !isIPv4(address) && !isIPv6(address)) ?? macs.find((mac) => !macPattern.test(mac));
  if (invalid !== undefined) throw new StackError('internal', `invalid address "${invalid}"`);

  const addressScript = restoreBothFamilies(partitionChain, addresses);
  const macDrops = macs.map((mac) => `-m mac --mac-source ${mac} -j DROP`);
  const macRules = formatChainRules(macChain, macDrops);

  // On a kernel without xt_mac, only the IP address rules apply.
  const macScript = macs.length === 0 ? '' : `restore ${macChain} "$ipv4" '${macRules}' INPUT >/dev/null; `;
  return `${scriptPrelude}${macScript}${addressScript} && applied`;
}

const macPattern = /^([0-9a-f]{2}:){5}[0-9a-f]{2}$/i;

/**
 * Returns a script that makes a host drop all traffic to and from these addresses, including traffic forwarded to its
 * containers. The TCP ports that are needed to undo the fault are exempt.
 */
export function hostPartitionScript(addresses: readonly string[], exemptPorts: readonly number[]): string {
  const exemptRules = [...new Set(exemptPorts)].flatMap((port) => [
    `-p tcp --dport ${port} -j RETURN`,
    `-p tcp --sport ${port} -j RETURN`,
  ]);
  const script = restoreBothFamilies(hostChain, addresses, { exemptRules, hooks: 'INPUT OUTPUT FORWARD' });
  return `${scriptPrelude}${script} && applied`;
}

/** Returns the calls of `restore` that drop the packets of these IPv4 and IPv6 addresses. */
function restoreBothFamilies(
  chain: string,
  addresses: readonly string[],
  { exemptRules = [], hooks }: { readonly exemptRules?: readonly string[]; readonly hooks?: string } = {},
): string {
  function restoreFamily(family: 'ipv4' | 'ipv6', ips: readonly string[]): string {
    if (ips.length === 0) return 'true';
    const rules = formatChainRules(chain, [...exemptRules, ...dropRules(ips)]);
    const call = `restore ${chain} "$${family}" '${rules}'`;
    return hooks === undefined ? call : `${call} '${hooks}'`;
  }

  const ipv4Call = restoreFamily('ipv4', addresses.filter(isIPv4));
  const ipv6Call = restoreFamily('ipv6', addresses.filter(isIPv6));
  return `${ipv4Call} && ${ipv6Call}`;
}

const dropRules = (addresses: readonly string[]): readonly string[] =>
  addresses.flatMap((address) => [`-s ${address} -j DROP`, `-d ${address} -j DROP`]);

/**
 * Drops the packets of each connection that is established to this port, in both directions, unless it comes from a spared
 * port. The script lists them itself, because a pool may open another while the helper starts. An IPv4 client of an IPv6
 * socket is listed as ::ffff:ADDRESS, but its packets pass the IPv4 rules. The script fails if it finds no connection,
 * unless `mayBeNone` is set, as it is for applications that connect for each request.
 */
export function blackholeScript(port: number, sparedPorts: readonly number[], mayBeNone = false): string {
  const spared = sparedPorts.map((source) => requireInRange(source, 1, 65_535)).join(' ');
  return `${scriptPrelude}
port=${requireInRange(port, 1, 65_535)} four= six=
sockets=$(ss -Htn state established "sport = :$port") || exit 1
while read -r _ _ _ peer _; do
  source=\${peer##*:} address=\${peer%:*}
  case " ${spared} " in *" $source "*) continue ;; esac
  [ -n "$source" ] || continue
  address=\${address#\\[}; address=\${address%%[]%]*}; address=\${address#::ffff:}
  drops="-A ${blackholeChain} -p tcp -s $address --sport $source --dport $port -j DROP
-A ${blackholeChain} -p tcp -d $address --dport $source --sport $port -j DROP
"
  case $address in *:*) six=$six$drops ;; *) four=$four$drops ;; esac
done <<END
$sockets
END
[ -n "$four$six" ] || ${mayBeNone} || { echo "no application is connected to port $port"; exit 1; }
[ -z "$four" ] || restore ${blackholeChain} "$ipv4" "$four" || exit 1
[ -z "$six" ] || restore ${blackholeChain} "$ipv6" "$six" || exit 1
applied`;
}

/** Drops packets at random, independently in each direction. Loopback traffic is exempt. */
export function packetLossScript(percent: number): string {
  const probability = requireInRange(percent, 0, 100) / 100;
  const rules = formatChainRules(lossChain, [
    '-i lo -j RETURN',
    '-o lo -j RETURN',
    `-m statistic --mode random --probability ${probability} -j DROP`,
  ]);
  const ipv4Call = `restore ${lossChain} "$ipv4" '${rules}'`;
  // Ignore an IPv6 failure, because a kernel without IPv6 has no such packets to drop.
  const ipv6Call = `{ restore ${lossChain} "$ipv6" '${rules}' >/dev/null || true; }`;
  return `${scriptPrelude}${ipv4Call} && ${ipv6Call} && applied`;
}

/** Limits the member's outgoing traffic to this rate, queueing at most one second of data. */
export function rateLimitScript(kbit: number): string {
  const rate = Math.ceil(requireInRange(kbit, 1, 10_000_000));
  // The burst is 1/50 s of data, and at least two full packets, or nothing would pass (tc-tbf(8), "burst").
  const burst = Math.max(Math.ceil((rate * 1000) / 8 / 50), 3200);
  return queueScript(`tbf rate ${rate}kbit burst ${burst} latency 1000ms`, rateQueue, delayQueue);
}

/** Delays the member's outgoing traffic. Requires the kernel's sch_netem. */
export function packetDelayScript(ms: number, jitterMs: number): string {
  const jitter = jitterMs > 0 ? ` ${requireInRange(jitterMs, 0, 60_000)}ms` : '';
  return queueScript(`netem delay ${requireInRange(ms, 0, 60_000)}ms${jitter} limit 10000`, delayQueue, rateQueue);
}

/** Adds a qdisc to every interface except lo, as a child of our other qdisc if that one is already installed. */
function queueScript(queue: string, handle: string, otherHandle: string): string {
  return `${scriptPrelude}
for link in $(outer); do
  tc qdisc del dev $link root handle ${handle}: 2>/dev/null
  place=root
  tc qdisc show dev $link root | grep -q " ${otherHandle}: " && place="parent ${otherHandle}:1"
  tc qdisc add dev $link $place handle ${handle}: ${queue} || exit 1
done
applied`;
}

/**
 * Defines `reset_blocked`, which resets the connections that the black hole or the partition in `$rules` blocks. Without
 * it, TCP would deliver their queued writes after the undo, even those of a client that has closed its socket. `ss -K`
 * silently skips what the kernel cannot close (ss(8)), so the sockets are listed again; it prints `kept` if one is left.
 * The caller sets `$variant` to an iptables program, and `$rules` to the output of its `-S`.
 */
const resetBlockedScript = `
reset_blocked() {
  # Only the resets may pass, so that a client that waits for an answer learns of them.
  for chain in ${blackholeChain} ${partitionChain}; do
    $variant -w 5 -I $chain -p tcp --tcp-flags RST RST -j RETURN 2>/dev/null
  done
  # A rule is "-A CHAIN -s ADDRESS/BITS", and for a black hole "-p tcp -m tcp --sport SOURCE --dport PORT".
  echo "$rules" | while read -r _ chain direction address _ _ _ _ _ source _ port _; do
    case "$chain $direction" in
      '${blackholeChain} -s') filter="dst [\${address%/*}]:$source and sport = :$port" ;;
      '${partitionChain} -s') filter="dst [\${address%/*}]" ;;
      *) continue ;;
    esac
    ss -HKtn state connected "$filter" >/dev/null 2>&1
    left=$(ss -Htn state established "$filter" 2>&1) && [ -z "$left" ] || echo kept
  done
}`;

/**
 * Removes these chains from every variant of iptables, then lists the rules again. Prints `cleared` if there was something to remove.
 * Sets `failed` unless the listing proves that they are gone, or the kernel does not support that variant (iptables: nft.c, xshared.c).
 */
const removeChainsScript = (chains: readonly string[]): string => `${scriptPrelude}${resetBlockedScript}
failed= readable=
fail() { echo "$*"; failed=1; }
ours() { echo "$rules" | grep -qE -- '^-N (${chains.join('|')})$'; }
for variant in $ipv4 $ipv6; do
  # Listing the legacy tables would create them.
  case $variant in *-legacy) grep -qs filter /proc/net/\${variant%tables-legacy}_tables_names || continue ;; esac
  if rules=$($variant -w 5 -S 2>&1); then
    readable=1
    ours || continue
  else
    case $rules in *'not supported'* | *'Table does not exist'* | *'Could not fetch rule set generation id: Invalid argument'*) continue ;; esac
  fi
  reset_blocked
  errors=
  for chain in ${chains.join(' ')}; do
    for hook in INPUT OUTPUT FORWARD; do
      while $variant -w 5 -D $hook -j $chain 2>/dev/null; do :; done
    done
    $variant -w 5 -S $chain >/dev/null 2>&1 || continue
    errors="$errors$({ $variant -w 5 -F $chain && $variant -w 5 -X $chain; } 2>&1)"
  done
  if ! rules=$($variant -w 5 -S 2>&1); then fail "$variant cannot list the rules: $rules"
  elif ours; then fail "$variant still lists our rules: $errors"
  else echo cleared
  fi
done
# Without nf_tables, a namespace has no table until its first rule, as after a fault that only used tc.
if [ -z "$readable$failed" ]; then
  rules=$(iptables-legacy -w 5 -S 2>&1) && ! ours || fail "iptables cannot list the rules: $rules"
fi`;

/** Exits 0 only if the chain of a host partition is confirmed to be gone. */
export const clearHostFirewallScript = `${removeChainsScript([hostChain])}
[ -z "$failed" ]`;

/** Removes all our chains and qdiscs from a member's namespace; exits 0 only if they are confirmed to be gone. */
export const clearNetworkRulesScript = `${removeChainsScript([partitionChain, lossChain, macChain, blackholeChain])}
has_queue() {
  queues=$(tc qdisc show dev $link 2>&1) || { fail "tc cannot list the queues of $link: $queues"; return 1; }
  echo "$queues" | grep -qE "^qdisc [^ ]+ (${delayQueue}|${rateQueue}): "
}
for link in $(outer); do
  has_queue || continue
  errors=$(tc qdisc del dev $link root handle ${delayQueue}: 2>&1 || tc qdisc del dev $link root handle ${rateQueue}: 2>&1)
  if has_queue; then fail "tc still lists our queue on $link: $errors"; else echo cleared; fi
done
[ -z "$failed" ]`;

/** Exits 0 if the kernel has sch_netem. It tests on a temporary veth pair, so that no traffic is affected. */
export const netemCheckScript = `
ip link del paws-netem0 2>/dev/null
ip link add paws-netem0 type veth peer name paws-netem1 || exit 1
tc qdisc add dev paws-netem0 root netem delay 1ms
result=$?
ip link del paws-netem0
exit $result`;

/** Extracts the time at which a fault took effect from its script's output, in epoch ms by the engine's clock, or null. */
export function parseInjectionTime(output: string): number | null {
  const match = /^at (\d+\.\d+)$/m.exec(output);
  return match === null ? null : Number(match[1]) * 1000;
}

/** Returns the lines for iptables-restore that append these rules to a chain. */
function formatChainRules(chain: string, rules: readonly string[]): string {
  return rules.map((rule) => `-A ${chain} ${rule}\n`).join('');
}

function requireInRange(value: number, min: number, max: number): number {
  if (value >= min && value <= max) return value;
  throw new StackError('usage.out-of-range', `a fault option must be between ${min} and ${max}, not ${value}`);
}
