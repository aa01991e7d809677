import { plural } from '../../base/format.ts';
import type { DescribeTopology } from '../kit/topology.ts';
import type { PgbouncerReport } from './rules.ts';

export const describeTopology: DescribeTopology<PgbouncerReport> = ({ members }, { snapshot, report }) => ({
  kind: 'proxy',
  members: members.map(({ name, to, clients, waiting, servers, paused }) => {
    const databases = snapshot.pgbouncer?.find((member) => member.name === name)?.reading.value?.databases ?? [];
    const configured = [...new Set(databases.flatMap(({ host }) => host?.split(',') ?? []))];
    // A pool of replicas is legitimate, so only the verdict can tell that these connections were meant for writes.
    const missesLeader = report.verdict.reasons.some(
      ({ code, member }) => code === 'pgbouncer.no-leader-connection' && member === name,
    );
    const connections = to.length === 1 && servers !== null ? plural(servers, 'connection') : 'connected';
    return {
      name,
      facts: [...(clients === null ? [] : [plural(clients, 'client')]), ...(waiting ? [`${waiting} waiting`] : [])],
      problem: paused ? 'paused' : undefined,
      servers: [...configured, ...to],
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
