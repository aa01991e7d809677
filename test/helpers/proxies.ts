import type { Snapshot } from '../../source/model/snapshot.ts';
import type { HaproxyBackend, HaproxyServer } from '../../source/systems/haproxy/stats.ts';
import type { PgbouncerDatabase, PgbouncerStatus } from '../../source/systems/pgbouncer/parse-status.ts';
import { healthySnapshot, now } from './snapshots.ts';

type Member<Kind extends 'haproxy' | 'pgbouncer'> = NonNullable<Snapshot[Kind]>[number];

const probed = <T>(name: string, value: T) => ({
  name,
  container: `paws-${name}-1`,
  aliases: [name],
  via: 'published' as const,
  reading: { status: 'ok' as const, value, at: now, tookMs: 2, problem: null },
});

const server = (name: string, fields: Partial<HaproxyServer> = {}): HaproxyServer => ({
  name,
  address: `172.28.2.${name.at(-1)}:5432`,
  status: 'DOWN',
  sessions: 0,
  backup: false,
  check: 'L7STS 503',
  ...fields,
});

/** An HAProxy member configured like compose/proxy/haproxy.cfg, routing writes to the server `to`. */
export const haproxyMember = (
  to: string | null,
  fields: Partial<HaproxyBackend> = {},
  others: Partial<HaproxyServer> = {},
): Member<'haproxy'> =>
  probed('haproxy', {
    frontends: [],
    routes: [
      {
        name: 'primary',
        wants: 'writes',
        sessions: 3,
        queued: 0,
        servers: ['patroni1', 'patroni2', 'patroni3'].map((name) =>
          server(name, name === to ? { status: 'UP', sessions: 3, check: 'L7OK 200' } : others),
        ),
        inAfterMs: 1_000,
        ...fields,
      },
    ],
  });

export const pgbouncerMember = (
  database: Partial<PgbouncerDatabase> = {},
  fields: Partial<PgbouncerStatus> = {},
): Member<'pgbouncer'> =>
  probed('pgbouncer', {
    paused: false,
    databases: [{ name: 'paws', host: 'pg', paused: false, disabled: false, poolSize: 10, ...database }],
    pools: [{ database: 'paws', user: 'paws', clients: 4, waiting: 0, waitedMs: 0, servers: 2 }],
    open: { '172.28.5.1:5000': 2 },
    ...fields,
  });

/** A healthy stack of the profile `proxy`, with its 15 containers. */
export function proxySnapshot(): Snapshot {
  const snapshot = healthySnapshot({ profile: 'proxy' });
  const [model] = snapshot.containers;
  if (model === undefined) throw new Error('the stack has no container');

  const proxies = (['haproxy', 'pgbouncer'] as const).map((role) => ({
    ...model,
    id: role,
    name: `paws-${role}-1`,
    service: role,
    role,
  }));
  return {
    ...snapshot,
    containers: [...snapshot.containers, ...proxies],
    haproxy: [haproxyMember('patroni2')],
    pgbouncer: [pgbouncerMember()],
  };
}
