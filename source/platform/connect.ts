import { startAddressPrefix } from '../config/startup.ts';
import { isKubernetesAddress, parseMembersFileAddress } from './address.ts';
import { connectEngines } from './docker/connect.ts';
import type { Platform } from './platform.ts';

type Options = { readonly host: string | null; readonly env: Readonly<Record<string, string | undefined>> };

/** Opens the platform at an address; null selects the default container engine. @throws StackError */
export async function connectPlatform({ host, env }: Options): Promise<Platform> {
  if (isKubernetesAddress(host)) return (await import('./kubernetes/kubernetes.ts')).connectKubernetes(host, env);
  const path = parseMembersFileAddress(host);
  if (path !== null) return (await import('./static/static.ts')).openMembersFile(path, env);
  if (host?.startsWith(startAddressPrefix)) return (await import('./static/static.ts')).openStartAddress(host, env);
  return connectEngines({ host, env });
}
