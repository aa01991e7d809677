import { plural } from '../../base/format.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { DescribeTopology } from '../contract/topology.ts';
import { postgresServersIn } from '../postgres/index.ts';
import { listConfiguredHosts, type PgbouncerReport } from './rules.ts';

/** Guesses what a pooler connects to, only to place it in the diagram: HAProxy if there is one, or else the databases. */
function likelyServersIn(snapshot: Snapshot): readonly string[] {
  const servers = snapshot.haproxy?.length ? snapshot.haproxy : postgresServersIn(snapshot);
  return servers.map(({ name }) => name);
}

export const describeTopology: DescribeTopology<PgbouncerReport> = ({ members }, { snapshot, report }) => ({
  kind: 'proxy',
  members: members.map(({ name, to, clients, waiting, servers, paused }) => {
    // `to` lists where the pooler has connections now, and `servers` counts those connections.
    const configured = listConfiguredHosts(snapshot, name);
    // A pool may rightly connect to replicas. Mark its connections as meant for writes only if a finding says so.
    const missesLeader = report.verdict.reasons.some(
      ({ code, member }) => code === 'pgbouncer.no-leader-connection' && member === name,
    );
    const connections = to.length === 1 && servers !== null ? plural(servers, 'connection') : 'connected';
    const knownServers = [...configured, ...to];

    const facts: string[] = [];
    if (clients !== null) facts.push(plural(clients, 'client'));
    if (waiting) facts.push(`${waiting} waiting`);

    return {
      name,
      facts,
      problem: paused ? 'paused' : undefined,
      // SHOW DATABASES lists a wildcard entry only once it is used. Until then, place the pooler without drawing a route.
      servers: knownServers.length > 0 ? knownServers : likelyServersIn(snapshot),
      routes:
        to.length === 0
          ? configured.map((host) => ({ name: host, facts: ['no connections'] }))
          : to.map((target) => ({
              name: target,
              facts: [connections],
              ...(missesLeader && { carries: 'writes' as const }),
            })),
    };
  }),
});
