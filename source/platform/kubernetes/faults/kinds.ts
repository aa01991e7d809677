import { execPermission, type Permission } from '../permissions.ts';

export const helperPodPermissions: readonly Permission[] = ['create pods', 'delete pods'];

/** The faults that can be injected, and the permissions that each of them needs. */
export const faultPermissions: Readonly<Record<string, readonly Permission[]>> = {
  delete: ['delete pods'],
  evict: ['create pods/eviction'],
  drain: ['create pods/eviction', ...helperPodPermissions],
  kill: [execPermission],
  pause: [execPermission],
  crash: [execPermission],
  partition: [execPermission, 'patch pods/ephemeralcontainers'],
  promote: ['patch clusters/status.postgresql.cnpg.io'],
};
