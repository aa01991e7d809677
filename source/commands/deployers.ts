/** Chooses the implementation of `up` and `down`: Kubernetes, Swarm or Compose. */
import { isKubernetesAddress } from '../platform/address.ts';
import type { Flags } from './flags.ts';

export function loadUpCommand({ host, swarm }: Flags) {
  if (isKubernetesAddress(host)) return import('./stack/orchestrated.ts');
  return swarm ? import('./swarm/up.ts') : import('./stack/up.ts');
}

export function loadDownCommand({ host, swarm }: Flags) {
  if (isKubernetesAddress(host)) return import('./stack/orchestrated.ts');
  return swarm ? import('./swarm/down.ts') : import('./stack/down.ts');
}
