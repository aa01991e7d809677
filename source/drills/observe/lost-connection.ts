import { isTunnel, type SystemName } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import { unreachableHostsOf } from '../../model/snapshot.ts';
import type { StackState } from '../../model/view.ts';
import { listTunnelsOf } from '../../platform/platform.ts';
import type { DrillMonitor } from '../../systems/contract/drills/types.ts';
import { systemByName } from '../../systems/systems.ts';

/** The longest delay that setTimeout accepts. */
const noTimeoutMs = 2 ** 31 - 1;

const isConnectionLost = ({ snapshot: { engine } }: StackState): boolean =>
  engine.state !== 'connected' || unreachableHostsOf(engine).length > 0;

/** Whether test writes use the system's members: it is written to, or depends on a system that is, as a proxy does. */
function carriesWrites(system: SystemName, writtenSystems: readonly string[]): boolean {
  const { dependsOn = [] } = systemByName(system) ?? {};
  return [system, ...dependsOn].some((name) => writtenSystems.includes(name));
}

/** Watches the tunnels, such as port-forwards, that carry test writes. Their failure is no database outage. */
export function watchForLostConnection(
  monitor: DrillMonitor,
  access: readonly MemberAccess[],
  writtenSystems: readonly string[],
) {
  const stopping = new AbortController();
  const tunnels = access.filter(({ member }) => carriesWrites(member.system, writtenSystems)).flatMap(listTunnelsOf);
  const countFailedOpens = (): number => tunnels.reduce((sum, { failedOpenCount }) => sum + failedOpenCount, 0);
  const earlierCount = countFailedOpens();
  let wasLost = false;
  // The loss of the connection to the platform counts only if a member is reached through a tunnel.
  if (access.some(({ endpoint }) => isTunnel(endpoint?.via))) {
    monitor.until(isConnectionLost, noTimeoutMs, stopping.signal).then(
      (state) => {
        wasLost = state !== null;
      },
      () => {}, // stopped
    );
  }
  return {
    /** Whether the platform was lost, or a tunnel failed to open, at any time since the watch began. */
    wasLost: (): boolean => wasLost || countFailedOpens() > earlierCount,
    /** Whether the members cannot be seen now, so that it is unknown whether they have recovered. */
    isLost(): boolean {
      const state = monitor.latest();
      const isPlatformLost = wasLost && state !== null && state.snapshot.engine.state !== 'connected';
      return isPlatformLost || tunnels.some(({ failure }) => failure !== null);
    },
    stop: (): void => stopping.abort(),
  };
}
