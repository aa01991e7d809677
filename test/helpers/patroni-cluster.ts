import { onTestFinished } from 'vitest';
import { execInService } from './drill.ts';
import { engineEvents } from './stack.ts';

export type PatroniMember = {
  readonly name: string;
  readonly role: string;
  /** In bytes. The leader has none. */
  readonly lag?: number | 'unknown';
  readonly pending_restart?: boolean;
};

/** Lists the members of the test stack's cluster through one member's REST API, which is much cheaper than `status`. */
export async function listPatroniMembers(service = 'patroni1'): Promise<readonly PatroniMember[]> {
  const port = process.env[`PAWS_${service.toUpperCase()}_PORT`];
  const response = await fetch(`http://127.0.0.1:${port}/cluster`, { signal: AbortSignal.timeout(10_000) });
  return ((await response.json()) as { members: readonly PatroniMember[] }).members;
}

/** Ends a killed leader's lease now instead of after 20 s. Does nothing if the lease has already expired. */
export async function expireLeaseOf(member: string): Promise<void> {
  const fields = await execInService('etcd1', `etcdctl get /service/paws/members/${member} --write-out fields`);
  const lease = /"Lease" : (\d+)/.exec(fields)?.[1];
  if (lease === undefined) return;
  await execInService('etcd1', `etcdctl lease revoke ${BigInt(lease).toString(16)} 2>&1 | grep -E 'revoked|not found'`);
}

/** Starts watching the leader. The returned function waits until the leader's container dies, and then ends its lease. */
export async function prepareLeaseExpiry(): Promise<() => Promise<void>> {
  const leader = (await listPatroniMembers()).find(({ role }) => role === 'leader')?.name ?? '';
  const events = await engineEvents(leader);
  onTestFinished(events.close);
  return async () => {
    await events.next('die', 60_000);
    await expireLeaseOf(leader);
  };
}
