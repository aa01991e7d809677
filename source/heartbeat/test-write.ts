import { ignoreError } from '../base/debug.ts';
import type { HeartbeatState } from '../base/heartbeat.ts';
import { startCountdown } from '../base/wait.ts';
import type { MemberAccess } from '../model/access.ts';
import type { TestWriteOutcome } from '../systems/contract/heartbeat.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

/** Long enough for a busy machine to respond. */
const timeoutMs = 5_000;

type Write = { readonly since: number; readonly answer: Promise<TestWriteOutcome> };
/** The unanswered write of each member. It occupies a server process, so the next test waits for it instead of writing. */
const pendingWrites = new Map<string, Write>();

/** Sends a test write that leaves no data behind. Returns null if it could not be sent; writes may still work then. */
export async function sendTestWrite(access: MemberAccess): Promise<HeartbeatState | null> {
  const open = await (systems[access.member.system] as System).writes?.testWrite?.();
  if (open === undefined || (access.postgres ?? access).endpoint === null) return null;

  const member = access.member.name;
  const key = `${access.member.system} ${member}`;
  const timeout = Promise.withResolvers<TestWriteOutcome>();
  const cancelTimeout = startCountdown(timeoutMs, () =>
    timeout.resolve({ outcome: 'indeterminate', why: 'no answer' }),
  );

  try {
    let write = pendingWrites.get(key);
    if (write === undefined) {
      const since = Date.now();
      const client = open(access);
      // A failed connection is not reported here, because the member's regular probe reports it.
      const connecting = client.ready().catch(ignoreError('connect for a test write', null));
      const readyOrTimeout = await Promise.race([connecting, timeout.promise]);
      if (readyOrTimeout !== true) {
        client.close();
        return null;
      }

      const answer = client.write().finally(() => {
        pendingWrites.delete(key);
        client.close();
      });
      write = { since, answer };
      pendingWrites.set(key, write);
    }

    const answer = await Promise.race([write.answer, timeout.promise]);
    return answer.outcome === 'acked'
      ? { member, since: null, why: null }
      : {
          member,
          since: write.since,
          why: answer.why,
          ...(answer.isForbidden && { isForbidden: true }),
          ...(answer.isRejected && { isRejected: true }),
        };
  } finally {
    cancelTimeout();
  }
}
