import { existsSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';

export type EngineNetwork = {
  readonly name: string;
  readonly project: string | null;
  readonly subnets: readonly string[];
  /** The name of the bridge interface on the engine's machine. */
  readonly bridge: string;
};

/** Parses the output of `network inspect`. Docker lists the subnets in `IPAM.Config`, Podman in `subnets`. */
export function parseEngineNetworks(json: string): EngineNetwork[] {
  const networks: {
    Name?: string;
    name?: string;
    Id?: string;
    network_interface?: string;
    Labels?: Record<string, string> | null;
    labels?: Record<string, string> | null;
    Options?: Record<string, string> | null;
    IPAM?: { Config?: { Subnet?: string }[] | null };
    subnets?: { subnet?: string }[] | null;
  }[] = JSON.parse(json || '[]');
  return networks.map((network) => {
    const labels = network.Labels ?? network.labels ?? {};
    const subnets = [
      ...(network.IPAM?.Config ?? []).map((config) => config.Subnet),
      ...(network.subnets ?? []).map((config) => config.subnet),
    ];
    return {
      name: network.Name ?? network.name ?? '',
      project: labels['com.docker.compose.project'] ?? null,
      subnets: subnets.filter((subnet) => subnet !== undefined),
      bridge:
        network.Options?.['com.docker.network.bridge.name'] ??
        network.network_interface ??
        `br-${(network.Id ?? '').slice(0, 12)}`,
    };
  });
}

/** Returns this machine's IPv4 routes except the default route. Without /proc, returns the networks of its interfaces. */
export function readLocalRoutes(): { readonly cidr: string; readonly device: string }[] {
  if (existsSync('/proc/net/route')) return parseRoutes(readFileSync('/proc/net/route', 'utf8'));
  return Object.entries(networkInterfaces()).flatMap(([device, addresses]) =>
    (addresses ?? []).flatMap(({ family, cidr }) => (family === 'IPv4' && cidr !== null ? [{ cidr, device }] : [])),
  );
}

/** Parses /proc/net/route, where addresses are little-endian hexadecimal. */
export function parseRoutes(text: string): { readonly cidr: string; readonly device: string }[] {
  return text
    .split('\n')
    .slice(1)
    .flatMap((line) => {
      const [device, destination, , , , , , mask] = line.trim().split(/\s+/);
      if (device === undefined || destination === undefined || mask === undefined) return [];
      const bits = octetsOf(mask).reduce((sum, byte) => sum + (byte.toString(2).match(/1/g)?.length ?? 0), 0);
      // Skip the default route, which a VPN may install as two /1 routes.
      if (bits < 2) return [];
      return [{ cidr: `${octetsOf(destination).join('.')}/${bits}`, device }];
    });
}

const octetsOf = (hex: string): number[] => [6, 4, 2, 0].map((at) => Number.parseInt(hex.slice(at, at + 2), 16));

/** Whether two IPv4 networks share an address; false if either is IPv6 or malformed. */
export function cidrsOverlap(a: string, b: string): boolean {
  const [first, second] = [rangeOf(a), rangeOf(b)];
  return first !== null && second !== null && first.start <= second.end && second.start <= first.end;
}

function rangeOf(cidr: string): { start: number; end: number } | null {
  const match = /^(\d+)\.(\d+)\.(\d+)\.(\d+)\/(\d+)$/.exec(cidr);
  if (match === null) return null;
  const [a = 0, b = 0, c = 0, d = 0, bits = 0] = match.slice(1).map(Number);
  const size = 2 ** (32 - bits);
  const start = Math.floor((a * 2 ** 24 + b * 2 ** 16 + c * 2 ** 8 + d) / size) * size;
  return { start, end: start + size - 1 };
}
