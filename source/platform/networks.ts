import { existsSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import type { ContainerDetails } from './container.ts';

export type EngineNetwork = {
  readonly id?: string | undefined;
  readonly name: string;
  readonly project: string | null;
  readonly subnets: readonly string[];
  /** The name of the bridge interface on the engine's machine. */
  readonly bridge: string;
};

type Route = { readonly cidr: string; readonly device: string };

/** Returns this machine's IPv4 routes except the default route. Without /proc, returns the networks of its interfaces. */
export function readLocalRoutes(): Route[] {
  if (existsSync('/proc/net/route')) return parseRoutes(readFileSync('/proc/net/route', 'utf8'));

  const routes: Route[] = [];
  for (const [device, addresses = []] of Object.entries(networkInterfaces())) {
    for (const { family, cidr } of addresses) if (family === 'IPv4' && cidr !== null) routes.push({ cidr, device });
  }
  return routes;
}

/** Parses /proc/net/route, where addresses are little-endian hexadecimal. */
export function parseRoutes(text: string): Route[] {
  const routes: Route[] = [];
  for (const line of text.split('\n').slice(1)) {
    // The columns are Iface, Destination, Gateway, Flags, RefCnt, Use, Metric and Mask.
    const [device, destination, , , , , , mask] = line.trim().split(/\s+/);
    if (device === undefined || destination === undefined || mask === undefined) continue;

    const prefixLength = parseOctets(mask).reduce((sum, octet) => sum + countSetBits(octet), 0);
    // Skip the default route, which a VPN may install as two /1 routes.
    if (prefixLength < 2) continue;

    const address = parseOctets(destination).join('.');
    routes.push({ cidr: `${address}/${prefixLength}`, device });
  }
  return routes;
}

/** For example, `0100007F` gives 127, 0, 0 and 1. */
const parseOctets = (hex: string): number[] => [6, 4, 2, 0].map((at) => Number.parseInt(hex.slice(at, at + 2), 16));
const countSetBits = (octet: number): number => octet.toString(2).match(/1/g)?.length ?? 0;

/** Whether two IPv4 networks share an address; false if either is IPv6 or malformed. */
export function cidrsOverlap(a: string, b: string): boolean {
  const first = parseAddressRange(a);
  const second = parseAddressRange(b);
  return first !== null && second !== null && first.start <= second.end && second.start <= first.end;
}

function parseAddressRange(cidr: string): { start: number; end: number } | null {
  const match = /^(\d+)\.(\d+)\.(\d+)\.(\d+)\/(\d+)$/.exec(cidr);
  if (match === null) return null;
  const [a = 0, b = 0, c = 0, d = 0, bits = 0] = match.slice(1).map(Number);
  const size = 2 ** (32 - bits);
  const address = a * 2 ** 24 + b * 2 ** 16 + c * 2 ** 8 + d;
  const start = Math.floor(address / size) * size;
  return { start, end: start + size - 1 };
}

/** Returns the subnets of the networks that these containers are attached to. */
export function subnetsOfContainers(
  networks: readonly Pick<EngineNetwork, 'name' | 'subnets'>[],
  containers: readonly ContainerDetails[],
): string[] {
  const names = new Set(containers.flatMap((details) => details.networks.map(({ name }) => name)));
  return networks.filter(({ name }) => names.has(name)).flatMap(({ subnets }) => subnets);
}
