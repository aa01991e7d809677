import type { SystemName as Name } from '../../base/topology.ts';
import type { TlsSetting } from '../../engine/types.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import type { MemberConfig } from './config.ts';
import type { ListenConfig } from './discovery-types.ts';

type ResolvedListenConfig = Omit<ListenConfig, 'port' | 'tls'> & { readonly port: number; readonly tls: TlsSetting };

/**
 * Determines the port on which a member is queried: the configured port, else the default port, else the only listening
 * port. Null if it has no endpoint. Exposed ports are ignored because they may belong to another program, and so are
 * listening ports in a shared network namespace, such as the host's.
 */
export function resolveListenConfig(system: Name, config: MemberConfig, shared = false): ResolvedListenConfig | null {
  const { listenConfig, port, postgres }: System['discovery'] = systems[system].discovery;
  const configured = listenConfig(config);
  if (configured === null) return null;
  const found = { ...configured, tls: configured.tls && (config.certificates?.own ?? true) };
  const { listening = [] } = config;
  if (found.port !== null || shared || listening.includes(port)) return { ...found, port: found.port ?? port };
  const taken = [postgres?.(config).port, ...Object.values<System>(systems).map(({ discovery }) => discovery.port)];
  const [only = port, ...more] = listening.filter((candidate) => !taken.includes(candidate));
  return { ...found, port: more.length === 0 ? only : port };
}
