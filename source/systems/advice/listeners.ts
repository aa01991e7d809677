/** Words the problem of a server that listens only on its container's loopback address, and its fix. */
import type { Member, SystemName } from '../../base/topology.ts';

const settings: Readonly<Record<SystemName, string>> = {
  etcd: 'the host in --listen-client-urls to 0.0.0.0',
  // Patroni overrides listen_addresses (Patroni's manual, "YAML Configuration Settings").
  patroni: 'the host in postgresql.listen to 0.0.0.0',
  postgres: "listen_addresses to '*'",
  redis: 'bind to 0.0.0.0',
  sentinel: 'bind to 0.0.0.0',
  haproxy: 'bind to 0.0.0.0',
  pgbouncer: 'listen_addr to *',
};

/** `manager` is the port of Patroni's REST API. */
export function describeLocalListener(
  { name, system }: Member,
  port: 'server' | 'manager' = 'server',
): Readonly<{ text: string; fix: string }> {
  const setting = port === 'manager' ? 'the host in restapi.listen to 0.0.0.0' : settings[system];
  return {
    text: `${name} listens only on localhost, inside its own container`,
    fix: `Set ${setting} in ${name}, and restart it.`,
  };
}
