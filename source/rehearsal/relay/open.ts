/** Opens a relay for each address. */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { ignoreError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { isLoopback, networkHostOf } from '../../base/members.ts';
import { parseStartAddress } from '../../config/start-address.ts';
import { listLocalAddresses } from '../../monitor/clients/names.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { HostAndPort, RelaySource, RelaySupport } from '../../systems/contract/relay/types.ts';
import { resolveListedMemberAccess } from '../../systems/find/listed-members.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { type ListeningRelay, startRelay } from './relay.ts';

const maxPort = 65_535;

type RelayOptions = {
  readonly env: NodeJS.ProcessEnv;
  /** Unless the port is 0, further relays take the following ports. */
  readonly listenAt: HostAndPort;
  readonly allowsRemote: boolean;
};

export function listRelaySupport(): readonly (RelaySupport & { readonly system: string })[] {
  const supported = [];
  for (const system of systemNames) {
    const { relay }: System = systems[system];
    if (relay !== undefined) supported.push({ ...relay, system });
  }
  return supported;
}

const findSupport = (scheme: string) => listRelaySupport().find(({ schemes }) => schemes.includes(scheme));

/** @throws StackError */
export async function openRelays(
  addresses: readonly string[],
  options: RelayOptions,
): Promise<readonly ListeningRelay[]> {
  const { host, port } = options.listenAt;
  const distinct = new Set(addresses);
  if (port + distinct.size - 1 > maxPort) {
    const message = `--listen needs a lower port: ${distinct.size} servers take consecutive ports, and the highest is ${maxPort}`;
    throw new StackError('usage.invalid-value', message);
  }

  const relays: ListeningRelay[] = [];
  try {
    for (const text of distinct) {
      const listenAt = { host, port: port === 0 ? 0 : port + relays.length };
      relays.push(await openRelay(text, { ...options, listenAt }));
    }
  } catch (error) {
    for (const relay of relays) relay.close();
    throw error;
  }
  return relays;
}

async function openRelay(text: string, { env, listenAt, allowsRemote }: RelayOptions): Promise<ListeningRelay> {
  const address = parseStartAddress(text);
  const support = findSupport(address.scheme);
  if (support === undefined) {
    const message = 'cannot relay this address: give the postgres:// or redis:// address that the application uses';
    throw new StackError('usage.invalid-address', message);
  }

  // Every connection begins here, so a remote server is refused before it is contacted.
  const accessOf: RelaySource['accessOf'] = async (system, member, settings) => {
    if (!allowsRemote) await requireLocalServer(member.host);
    const { access } = await resolveListedMemberAccess(system, member, settings);
    return access;
  };
  const { host } = listenAt;
  const isExposed = !(host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.')));
  const target = await support.open({ text, address, env, accessOf, isExposed });
  return startRelay(support.system, target, listenAt);
}

async function requireLocalServer(host: string): Promise<void> {
  // The attempt to connect reports a name that cannot be resolved.
  const resolved = await lookup(networkHostOf(host), { all: true }).catch(ignoreError('resolve a host name', []));
  const local = listLocalAddresses();
  if (resolved.every(({ address }) => isLoopback(address) || local.has(address))) return;
  const message = `${host} is another machine, and the application's test rows would stay there; confirm with --yes-remote`;
  throw new StackError('usage.confirmation-required', sanitizeLine(message));
}
