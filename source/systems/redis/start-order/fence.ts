/** Fences a master, which stops its writes. @throws StackError */
import type { RedisNodeHandle } from '../actions/nodes.ts';

/**
 * Makes a master a replica of nothing. A replica rejects writes, unless replica-read-only is off, and keeps its data and
 * its offset until it reaches a master (src/replication.c, replicationSetMaster). The role is not saved.
 */
export async function fence({ session }: RedisNodeHandle): Promise<void> {
  // No server can listen on port 0.
  await session.send(['replicaof', '127.0.0.1', '0']);
}
