/** What `docker compose watch` is doing. It is stored in recordings, so it holds no secrets. */
import type { Finding } from './finding.ts';

/** `replacing` lasts until the new container has passed its start. `elsewhere`: another process's watch runs. */
export type WatchActivity =
  | 'off'
  | 'elsewhere'
  | 'paused'
  | 'watching'
  | 'synced'
  | 'building'
  | 'replacing'
  | 'rebuilt'
  | 'build-failed'
  | 'sync-failed'
  | 'start-failed';

/** The times are in epoch ms. */
export type ServiceWatch = {
  readonly service: string;
  readonly activity: WatchActivity;
  readonly since: number;
  /** Set if a restart follows the sync, as with `sync+restart`. */
  readonly restart?: { readonly endedAt: number | null };
};

export type WatchStatus = { readonly services: readonly ServiceWatch[]; readonly reasons: readonly Finding[] };
