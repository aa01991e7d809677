import { StackError } from '../../../base/errors.ts';
import type { Access } from '../../../engine/types.ts';
import { textOf } from '../../kit/fields.ts';
import { openRedisSession, type RedisSession } from '../ask/session.ts';

const timeoutMs = 1_000;

/**
 * Sends SENTINEL FAILOVER to the first Sentinel that answers; no quorum is needed. Resolves with a message once the
 * failover has begun. @throws StackError with the Sentinel's error, such as INPROG or NOGOODSLAVE
 */
export async function failOverSentinel({
  access,
  masterName,
}: {
  readonly access: readonly Access[];
  /** null selects the only master that the Sentinel monitors. */
  readonly masterName: string | null;
}): Promise<string> {
  let last: unknown = new StackError('unreachable', 'no Sentinel is known');
  for (const sentinel of access.filter(({ member }) => member.system === 'sentinel')) {
    const session = openRedisSession(sentinel, timeoutMs);
    try {
      const name = masterName ?? (await readSoleMasterName(session)); // also shows that it is reachable
      await session.ask(['sentinel', 'failover', name]);
      return `${sentinel.member.name} fails ${name} over`;
    } catch (error) {
      // Try the next Sentinel only after a connection or authentication failure, not after a rejection.
      if (!(error instanceof StackError) || error.kind === 'rejected') throw error;
      last = error;
    } finally {
      session.close();
    }
  }
  throw last;
}

/** Returns the name of the only master that a Sentinel monitors. @throws StackError if there are several or none */
export async function readSoleMasterName(session: RedisSession): Promise<string> {
  const [masters] = await session.ask(['sentinel', 'masters']);
  const names = (Array.isArray(masters) ? masters : []).map((fields: unknown) =>
    textOf(Array.isArray(fields) ? fields[1] : null),
  );
  const [name] = names;
  if (name === undefined || names.length > 1) {
    throw new StackError('rejected', `${session.subject} watches ${names.length} masters: ${names.join(', ')}`);
  }
  return name;
}
