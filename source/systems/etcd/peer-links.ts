/** Followers talk only to the leader, so a broken link between two of them shows only in the next election. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatList } from '../../base/format.ts';
import type { MemberAccess } from '../../engine/types.ts';
import type { FailoverObstacle, InspectionContext } from '../kit/inspection.ts';
import { doctorQueryTimeoutMs } from '../kit/read-failures.ts';
import { readEtcdMetrics } from './metrics.ts';

/** After a member's return, a dial that is still pending can take this long (etcd's PeerDialTimeout by default). */
const reconnectMs = 2_000;

/** Checks that each follower of a healthy cluster is connected to the other members. */
export async function findBrokenPeerLinks(context: InspectionContext): Promise<readonly FailoverObstacle[]> {
  const { members, snapshot, clustersOf, unchecked } = context;
  const idOf = (name: string) => snapshot.etcd?.find((row) => row.name === name)?.reading.value?.memberId;
  const checks = clustersOf('etcd')
    .filter(({ verdict, quorum }) => verdict === 'ok' && quorum.size > 2)
    .flatMap((cluster) => {
      const names = cluster.members.map(({ name }) => name);
      const followers = members.filter(
        ({ access: { member } }) => member.name !== cluster.leader && names.includes(member.name),
      );
      return followers.map(async ({ access }): Promise<readonly FailoverObstacle[]> => {
        const member = access.member.name;
        const readMissing = async () => {
          const active = await readActivePeers(access);
          // Without a single active peer, not even the leader, this server does not export the metric.
          return active.size === 0 ? [] : names.filter((name) => name !== member && !active.has(idOf(name) ?? ''));
        };
        const confirm = async () => ((await readMissing()).length === 0 ? [] : sleep(reconnectMs).then(readMissing));
        const missing = await unchecked.attempt(
          `the peers of ${member}`,
          confirm,
          reconnectMs + 2 * doctorQueryTimeoutMs,
        );
        if (missing === null || missing.length === 0) return [];
        const text = `has no connection to its peer ${formatList(missing)}, which an election may need`;
        return [
          {
            member,
            text,
            fix: 'Check the peer URLs (etcdctl member list), their certificates, and the firewall between the members.',
          },
        ];
      });
    });
  return (await Promise.all(checks)).flat();
}

/** The gauge is 1 while a peer is connected (etcd server/etcdserver/api/rafthttp/peer_status.go). */
async function readActivePeers(access: MemberAccess): Promise<ReadonlySet<string>> {
  const matches = (await readEtcdMetrics(access)).matchAll(/^etcd_network_active_peers\{.*Remote="(\w+)".*\} 1$/gm);
  return new Set([...matches].map(([, id = '']) => id));
}
