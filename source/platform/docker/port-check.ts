import type Docker from 'dockerode';
import { isLoopback } from '../../base/members.ts';
import { resolvePortBinding } from '../endpoints.ts';
import type { ContainerPlatform } from '../platform.ts';
import type { PortChecker } from '../published-ports/checker.ts';
import { getJson } from './request.ts';

type Engine = Pick<ContainerPlatform, 'local' | 'rootless' | 'machine' | 'inspect' | 'control'>;

/** Implements `Platform.checkPublishedPort` for the ports that appear on this machine. */
export function createPublishedPortCheck(
  docker: Docker,
  engine: Engine,
): NonNullable<ContainerPlatform['checkPublishedPort']> {
  let checker: PortChecker | undefined;
  return async (details, port) => {
    // A local engine runs a container only after binding its port, so only a stopped one (without a pid) is in doubt.
    // A desktop engine forwards ports to this machine, and may run a container whose port it could not bind here.
    const isInDoubt = engine.local ? details.pid === null : engine.machine.forwardsPorts === true;
    const endpoint = isInDoubt ? await resolvePortBinding(engine.machine, details, port) : null;
    if (endpoint === null) return { state: 'usable' };
    // A Swarm task on another node has no process on this engine, and its port is on that node.
    if (details.origin.isReplaceable && !isLoopback(endpoint.host)) return { state: 'usable' };

    const module = await import('../published-ports/checker.ts');
    checker ??= new module.PortChecker({
      ...engine,
      env: process.env,
      command: engine.control.command,
      listContainerAddresses: () => listContainerAddresses(docker),
    });
    return checker.check({ details, port, endpoint });
  };
}

type Summary = { NetworkSettings?: { Networks?: Record<string, { IPAddress?: string }> | null } };

async function listContainerAddresses(docker: Docker): Promise<readonly string[]> {
  const call = { operation: 'list containers', path: '/containers/json', timeoutMs: 5_000 };
  const running = (await getJson(docker, call)) as readonly Summary[];
  const networks = running.flatMap(({ NetworkSettings }) => Object.values(NetworkSettings?.Networks ?? {}));
  return networks.map(({ IPAddress }) => IPAddress).filter((address) => address !== undefined);
}
