import { lookup } from 'node:dns/promises';
import { existsSync } from 'node:fs';
import { homedir, hostname, networkInterfaces } from 'node:os';
import type Docker from 'dockerode';
import { plain } from '../base/format.ts';
import { hostIn } from './address.ts';
import { getJson, isNotFound } from './request.ts';
import type { FarSide } from './ssh/far-side.ts';
import type { Line } from './ssh/line.ts';
import { readText } from './surroundings.ts';
import type { Endpoint } from './types.ts';

/** The machine that an engine is on. */
export type EngineMachine = {
  /** What it calls itself, and what a person types before something breaks there; never empty. */
  readonly name: string;
  /** By which others on its network know it, as far as they can be told from here. */
  readonly addresses: readonly string[];
  /** Its TCP port that we come in by, which no fault may close. */
  readonly door: number | null;
  /** The way from here to what a program on that machine would dial; null: there is none but through the engine. */
  reach(there: Endpoint): Promise<Endpoint | null>;
};

/** Of GET /info. */
export type Info = { readonly Name?: string; readonly OperatingSystem?: string };

type Whose = { readonly local: boolean; readonly machine: EngineMachine };

/** Whose machine it is, by the engine's own word: a socket here, or a port on the loopback, may lead anywhere. */
export async function whoseMachine(
  docker: Docker,
  address: string,
  info: Info,
  ssh: { readonly line: Line; readonly far: FarSide } | null,
): Promise<Whose> {
  const host = hostIn(address);
  const name = plain(info.Name ?? '').trim() || (host ?? address);
  if (ssh !== null) {
    const reach = async (there: Endpoint): Promise<Endpoint> => {
      const port = await ssh.line.forward(orElse(there.host, '127.0.0.1'), there.port);
      return { via: 'ssh', host: '127.0.0.1', port, there };
    };
    return { local: false, machine: { name, addresses: ssh.far.addresses, door: ssh.far.port, reach } };
  }
  const door = host === null ? null : Number(new URL(address).port || 443);
  if (host !== null && !isLoopback(host)) {
    const addresses = (await lookup(host, { all: true })).map((found) => found.address);
    return { local: false, machine: { name, addresses: [host, ...addresses], door, reach: publishedAt(host) } };
  }
  const isNamesake = process.platform === 'linux' && info.Name === hostname();
  const shares = !isNamesake ? 'nothing' : ownSocket.test(address) ? 'processes' : await sharedWithUs(docker);
  if (shares === 'processes') return { local: true, machine: thisMachine() };
  const reach = shares === 'network' || isDesktop(address, info) ? publishedAt('127.0.0.1') : async () => null;
  return { local: false, machine: { name, addresses: [], door, reach } };
}

export const thisMachine = (): EngineMachine => ({
  name: hostname(),
  // A laptop changes networks while the screen is open.
  get addresses() {
    return Object.entries(networkInterfaces()).flatMap(([card, addresses = []]) =>
      isInner(card) ? [] : addresses.filter(({ internal }) => !internal).map(({ address }) => address),
    );
  },
  door: null,
  reach: async (there) => ({ ...there, host: orElse(there.host, '127.0.0.1') }),
});

/** Of a machine that is dialled at `host`: what it publishes, but not what it keeps to a loopback that is not ours. */
export const publishedAt =
  (host: string): EngineMachine['reach'] =>
  async (there) =>
    there.via !== 'published' || (isLoopback(there.host) && !isLoopback(host))
      ? null
      : { ...there, host: orElse(there.host, host) };

/** Networks of containers: nobody is spoken of by the addresses that a machine has there. */
export const isInner = (card: string): boolean => /^(docker|br-|veth|podman|cni)/.test(card);
export const isEvery = (address: string): boolean => address === '' || address === '0.0.0.0' || address === '::';
const isLoopback = (host: string): boolean => host === 'localhost' || host.startsWith('127.') || host === '::1';
const orElse = (bound: string, host: string): string => (isEvery(bound) ? host : bound);

/** Where engines put their sockets themselves. */
const ownSocket = /^unix:\/\/(\/var)?\/run\/(user\/\d+\/)?(docker|podman\/podman)\.sock$/;

/**
 * Many machines are called `debian`. A container's process that is here has its id among its mounts (/etc/hostname); an engine in
 * our network alone, as beside us in a pod, has its bridges here. Where nothing runs there is nobody to be mistaken for another.
 */
async function sharedWithUs(docker: Docker): Promise<'processes' | 'network' | 'nothing'> {
  const ask = (path: string) => getJson(docker, { what: 'look at containers', path, deadlineMs: 15_000 });
  type Running = { Id: string; NetworkSettings?: { Networks?: Record<string, { NetworkID?: string }> | null } };
  const running = (await ask('/containers/json')) as readonly Running[];
  if (running.length === 0) return 'processes';
  for (const { Id } of running.slice(-3)) {
    const found = (await ask(`/containers/${Id}/json`).catch((error: unknown) => {
      if (!isNotFound(error)) throw error;
    })) as { State?: { Pid?: number } } | undefined;
    if (readText(`/proc/${found?.State?.Pid}/mountinfo`)?.includes(Id)) return 'processes';
  }
  const cards = readText('/proc/net/dev') ?? '';
  const networks = running.flatMap(({ NetworkSettings }) => Object.values(NetworkSettings?.Networks ?? {}));
  return networks.some(({ NetworkID = '' }) => cards.includes(`br-${NetworkID.slice(0, 12)}:`)) ? 'network' : 'nothing';
}

/** A virtual machine of this desktop, which brings what it publishes to our loopback; not to that of a container. */
function isDesktop(address: string, { Name = '', OperatingSystem = '' }: Info): boolean {
  if (existsSync('/.dockerenv')) return false;
  if (/\/podman\/(machine\/|[^/]+-api\.sock$)/.test(address)) return true;
  const isInstalled = ownSocket.test(address) || address.startsWith('npipe:');
  if (isInstalled && process.platform !== 'linux') return true;
  const isOurs = isInstalled || address.startsWith(`unix://${homedir()}/`) || address.endsWith(':2375');
  return isOurs && (/Desktop|OrbStack/.test(OperatingSystem) || /^(co)?lima/.test(Name));
}
