/** The built-in fault commands (`preset: ssh`), for members that are systemd units. Only systemctl and iptables run as root. */
import { isIPv4 } from 'node:net';
import type { CommandName } from '../../config/fault-settings.ts';
import type { CommandTarget } from '../faults/injector.ts';
import type { FaultCommands } from './command-fault.ts';
import { type PlaceholderValues, requireValue } from './placeholders.ts';

/** The unit names in Debian's packages, where they differ from the name of the system. */
export const defaultUnits: Readonly<Record<string, string>> = { redis: 'redis-server', sentinel: 'redis-sentinel' };

export type PresetInput = {
  readonly target: CommandTarget;
  readonly values: PlaceholderValues;
  readonly user: string | undefined;
  /** Another member runs on the target's host. */
  readonly sharesHost: boolean;
};

function buildSshCommand({ values, user }: PresetInput, line: string, on: 'host' | 'peer' = 'host'): readonly string[] {
  const login = user === undefined ? [] : ['-l', user];
  return ['ssh', '-o', 'BatchMode=yes', '-o', 'ConnectTimeout=10', ...login, '--', requireValue(values, on), line];
}

const asRoot = ({ user }: PresetInput, program: string): string => (user === 'root' ? program : `sudo -n ${program}`);
const buildIptablesCommand = (input: PresetInput): string =>
  asRoot(input, input.target.addresses.some(isIPv4) ? 'iptables -w' : 'ip6tables -w');

/** @throws StackError `precondition` */
export function buildPresetCommand(name: CommandName, input: PresetInput): readonly string[] {
  // The check of a partition runs on another member's host, and tries to connect to the target from there.
  return buildSshCommand(input, buildRemoteLine(name, input), name === 'is-cut-off' ? 'peer' : 'host');
}

function buildRemoteLine(name: CommandName, input: PresetInput): string {
  const { target, values } = input;
  const unit = requireValue(values, 'unit');
  const systemctl = asRoot(input, 'systemctl');
  // systemd's address filter applies to the unit's sockets alone (systemd.resource-control(5)), so SSH and the host's
  // other members stay connected. `cut-off` blocks the other members' hosts, and `isolate` every other host.
  const filter = `${systemctl} set-property --runtime ${unit}`;

  switch (name) {
    case 'kill': {
      // systemd 255 sometimes kills the main process and then fails on "auxiliary processes" (containerd/nerdctl issue
      // 3147), so that error is retried. Any other error aborts, or the `stop` below would cause a clean shutdown
      // instead of a crash.
      const kill = `${systemctl} kill -s KILL ${unit}`;
      const onFailure = `case $error in *auxiliary*) ${kill} ;; *) echo "$error"; exit 1 ;; esac`;
      // Without the stop, `Restart=` would bring the member back at once (systemd.service(5)).
      return `error=$(${kill} 2>&1) || ${onFailure}; ${systemctl} stop ${unit}`;
    }
    case 'stop':
      return `${systemctl} stop ${unit}`;
    case 'start':
      // Do not wait for the unit: its start may finish only when its peers are back, and a later command starts those.
      return `${systemctl} start --no-block ${unit}`;
    case 'freeze':
      // `systemctl freeze` needs the unified cgroup hierarchy (systemctl(1)); a signal does not.
      return `${systemctl} kill -s STOP ${unit}`;
    case 'thaw':
      return `${systemctl} kill -s CONT ${unit}`;
    case 'cut-off': {
      const peers = requireValue(values, 'peers').split(',');
      const remote = peers.filter((address) => !target.addresses.includes(address));
      return `${buildLocalCut(input)}${filter} IPAddressDeny="${remote.join(' ')}"`;
    }
    case 'isolate': {
      const local = ['127.0.0.0/8', '::1', ...target.addresses].join(' ');
      return `${buildLocalCut(input)}${filter} IPAddressDeny=any IPAddressAllow="${local}"`;
    }
    case 'reconnect': {
      // With systemd 252, emptying the lists was seen to leave the last filter in the kernel. So first replace the
      // filter with one that blocks only an unused address (RFC 5737).
      const clear = `${filter} IPAddressAllow= IPAddressDeny=`;
      return `${buildLocalReconnect(input)}${clear} IPAddressDeny=192.0.2.0 && ${clear}`;
    }
    case 'is-cut-off': {
      // Try to connect, because systemd accepts the filter even where the kernel cannot apply it. timeout(1) exits with
      // 124 if the connection hangs.
      const address = `${requireValue(values, 'host')}/${requireValue(values, 'port')}`;
      return `timeout 3 bash -c ": </dev/tcp/${address}"; test $? = 124`;
    }
  }
}

const buildChainName = ({ values }: PresetInput): string => `PAWS-TOP-${requireValue(values, 'port')}`;

/**
 * Builds iptables rules that cut the unit off from other members on the same host, by port and cgroup
 * (iptables-extensions(8)). systemd's address filter cannot block the host itself: a Patroni that cannot reach its own
 * PostgreSQL hangs instead of demoting it. The rules are added and removed before the filter is, so a check that sees
 * the filter change also confirms the rules.
 */
function buildLocalCut(input: PresetInput): string {
  if (!input.sharesHost) return '';

  const iptables = buildIptablesCommand(input);
  const chain = buildChainName(input);
  const ports = input.target.ports.map(({ port }) => port).join(',');
  // On the loopback, the first rule drops the unit's packets that are neither from nor to its own ports. The second
  // drops other processes' packets to those ports.
  const steps = [
    `cgroup=$(${asRoot(input, 'systemctl')} show --value -p ControlGroup ${requireValue(input.values, 'unit')})`,
    `${iptables} -N ${chain}`,
    `${iptables} -A ${chain} -p tcp -m multiport ! --ports ${ports} -m cgroup --path "$cgroup" -j DROP`,
    `${iptables} -A ${chain} -p tcp -m multiport --dports ${ports} -m cgroup ! --path "$cgroup" -j DROP`,
    `${iptables} -I OUTPUT -o lo -j ${chain}`,
  ];
  return `${steps.join(' && ')} && `;
}

/**
 * Removes the rules of `buildLocalCut`. It creates the chain first, so that it also succeeds if the chain was never
 * added. The chain is unlinked and flushed, because only an empty, unused chain can be deleted.
 */
function buildLocalReconnect(input: PresetInput): string {
  if (!input.sharesHost) return '';
  const iptables = buildIptablesCommand(input);
  const chain = buildChainName(input);
  return `${iptables} -N ${chain}; ${iptables} -D OUTPUT -o lo -j ${chain}; ${iptables} -F ${chain} && ${iptables} -X ${chain} && `;
}

/**
 * Builds a check that the unit is `running`; on failure, it prints the running units with a similar name. `active` is
 * not enough: Debian's `postgresql` has no process and only groups units such as `postgresql@15-main`, and stopping it
 * stops them all (postgresql-common, postgresql@.service).
 */
function buildRunningCheck(input: PresetInput): string {
  const unit = requireValue(input.values, 'unit');
  const systemctl = asRoot(input, 'systemctl');
  const pattern = `*${requireValue(input.values, 'system')}*.service`;
  const candidates = `${systemctl} list-units --plain --no-legend --state=running "${pattern}" | cut -d" " -f1`;
  const explain = `echo ${unit} is $state, running units: $(${candidates})`;
  return `state=$(${systemctl} show --value -p SubState ${unit}) && { [ "$state" = running ] || ! ${explain}; }`;
}

/** Tests the login, sudo and the unit's name. Also rejects a unit with its own address filter if `reconnect` would clear it. */
export function buildPresetPreflight(undo: CommandName, input: PresetInput): NonNullable<FaultCommands['preflight']> {
  const unit = requireValue(input.values, 'unit');
  const systemctl = asRoot(input, 'systemctl');
  const activeCheck = buildRunningCheck(input);
  const hint = `SSH and sudo must work without a prompt, and "faults.units" must name the unit that runs ${input.target.system}`;
  if (undo !== 'reconnect') return { argv: buildSshCommand(input, activeCheck), hint };

  const firewallChecks = input.sharesHost ? [`${buildIptablesCommand(input)} -S OUTPUT >/dev/null`] : [];
  const noFilterCheck = `! ${systemctl} show -p IPAddressAllow -p IPAddressDeny ${unit} | grep =.`;
  const argv = buildSshCommand(input, [activeCheck, ...firewallChecks, noFilterCheck].join(' && '));
  return { argv, hint: `${hint}, which must have no address filter of its own` };
}
