import { StackError } from '../../base/errors.ts';
import { keepHeapSmall } from '../../base/low-memory.ts';
import { listRelaySupport, openRelays } from '../../rehearsal/relay/open.ts';
import type { HostAndPort } from '../../systems/contract/relay/types.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { invalidValueError } from '../flags.ts';
import type { RelayFlags } from './declaration.ts';

/** Opens relays (TCP proxies that inject faults) to the given addresses, or else to the stack's databases. */
export async function openSelectedRelays(dependencies: CommandDependencies<RelayFlags>, addresses: readonly string[]) {
  const { flags, env } = dependencies;
  const listenAt = parseListenAddress(flags.listen);
  // Keep memory use low: the buffers that a relay forwards are freed only by garbage collection.
  keepHeapSmall();
  if (addresses.length > 0) return openRelays(addresses, { env, listenAt, allowsRemote: flags.yesRemote });

  const { readStackEnvironment } = await import('../env/env-command.ts');
  const { variables, notes, isLocal } = await readStackEnvironment(dependencies, 'start a relay');
  const urls = listRelaySupport()
    .map(({ urlVariable }) => variables[urlVariable])
    .filter((url) => url !== undefined);
  if (urls.length === 0)
    throw new StackError('unreachable.no-client-address', `cannot start a relay: ${notes.join('; ')}`);
  // On a local engine, allow a container's IP address, which would otherwise count as a remote server.
  return openRelays(urls, { env, listenAt, allowsRemote: flags.yesRemote || isLocal });
}

function parseListenAddress(text: string): HostAndPort {
  const address = /^\d+$/.test(text) ? `127.0.0.1:${text}` : text;
  // Matches `[::1]`, `172.17.0.1` or `localhost`, with an optional `:PORT`.
  const [, ipv6, name, port = '0'] = /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::(\d+))?$/i.exec(address) ?? [];
  const host = ipv6 ?? name;
  if (host !== undefined && Number(port) <= 65_535) return { host, port: Number(port) };
  throw invalidValueError('--listen must be HOST, PORT or HOST:PORT, such as 172.17.0.1:15432');
}
