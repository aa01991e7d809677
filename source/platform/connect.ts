import { StackError } from '../base/errors.ts';
import { startAddressPrefix } from '../config/startup.ts';
import { isKubernetesAddress, parseMembersFileAddress } from './address.ts';
import type { Platform } from './platform.ts';

type Options = { readonly host: string | null; readonly env: Readonly<Record<string, string | undefined>> };

/** Opens the platform at an address; null selects the default container engine. @throws StackError */
export async function connectPlatform({ host, env }: Options): Promise<Platform> {
  if (isKubernetesAddress(host)) {
    const { connectKubernetes } = await import('./kubernetes/kubernetes.ts');
    return connectKubernetes(host, env);
  }

  const path = parseMembersFileAddress(host);
  if (path !== null) {
    const { openMembersFile } = await import('./static/static.ts');
    return openMembersFile(path, env);
  }

  if (host?.startsWith(startAddressPrefix)) {
    const { openStartAddress } = await import('./static/static.ts');
    return openStartAddress(host, env);
  }

  const { connectEngines } = await import('./docker/connect.ts');
  return connectEngines({ host, env }).catch(async (error: unknown) => {
    if (host !== null || !(error instanceof StackError) || error.code !== 'no-engine') throw error;
    // No engine was named and none was found, so suggest giving a server's address instead.
    const { suggestAddresses } = await import('./static/env-addresses.ts');
    const suggestions = await suggestAddresses(env);
    throw new StackError(error.code, `${error.message}; ${suggestions}`, { cause: error.cause });
  });
}
