import { ensureExecTunnel } from '../../engine/tunnel.ts';
import type { ContainerDetails, Endpoint, Engine } from '../../engine/types.ts';

/** Returns the endpoint for a container's port: its published port, else its IP address, else a tunnel; null if none. */
export async function resolveContainerEndpoint(
  engine: Engine,
  details: ContainerDetails,
  port: number,
): Promise<Endpoint | null> {
  const own = engine.hosts?.of(details.container.id) ?? engine;
  if (engine.swarm?.has(details.container.id)) {
    return (await publishedEndpoint(own, details, port)) ?? engine.swarm.endpoint(details, port);
  }
  return (
    (await publishedEndpoint(own, details, port)) ??
    (await addressEndpoint(own, details, port)) ??
    tunnelled(engine, details, port)
  );
}

export async function publishedEndpoint(
  engine: Engine,
  { container, ports }: ContainerDetails,
  port: number,
): Promise<Endpoint | null> {
  const binding = ports.find((entry) => entry.port === port);
  if (binding?.hostPort == null) return null;
  const { machine } = engine.hosts?.of(container.id) ?? engine;
  return machine.resolveEndpoint({ via: 'published', host: binding.hostIp ?? '', port: binding.hostPort });
}

async function addressEndpoint(
  { machine, rootless }: Engine,
  { networks }: ContainerDetails,
  port: number,
): Promise<Endpoint | null> {
  if (networks.some(({ name }) => name === 'host'))
    return machine.resolveEndpoint({ via: 'address', host: '127.0.0.1', port });
  const address = networks.find((network) => network.address !== null)?.address;
  return address == null || rootless === true ? null : machine.resolveEndpoint({ via: 'address', host: address, port });
}

async function tunnelled(engine: Engine, { container, pid }: ContainerDetails, port: number): Promise<Endpoint | null> {
  if (pid === null) return null;
  return { via: 'exec', host: '127.0.0.1', port: await ensureExecTunnel(engine, container.id, port) };
}
