import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, stringOrEmpty } from '../../../base/fields.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { openRedisSession, type RedisSession } from '../probes/session.ts';

const timeoutMs = 1_000;

/** A null `masterName` selects the only master that the Sentinel monitors. */
type FailoverOptions = { readonly access: readonly MemberAccess[]; readonly masterName: string | null };

/**
 * Sends SENTINEL FAILOVER to the first Sentinel that answers; no quorum is needed. Resolves with a message once the
 * failover has begun. @throws StackError with the Sentinel's error, such as INPROG or NOGOODSLAVE
 */
export async function requestSentinelFailover({ access, masterName }: FailoverOptions): Promise<string> {
  let lastError: unknown = new StackError('unreachable.no-sentinel', 'no Sentinel found');
  for (const sentinel of access.filter(({ member }) => member.system === 'sentinel')) {
    const session = openRedisSession(sentinel, timeoutMs);
    try {
      const name = masterName ?? (await readSoleMasterName(session));
      await session.send(['sentinel', 'failover', name]);
      return `${sentinel.member.name} started a failover of ${name}`;
    } catch (error) {
      // Try the next Sentinel only after a connection or authentication failure, not after a rejection.
      if (!(error instanceof StackError) || error.kind === 'rejected') throw error;
      lastError = error;
    } finally {
      session.close();
    }
  }
  throw lastError;
}

/** Returns the name of the only master that a Sentinel monitors. @throws StackError if there are several or none */
export async function readSoleMasterName(session: RedisSession): Promise<string> {
  const [masters] = await session.send(['sentinel', 'masters']);
  // Each master is a flat list of fields that begins with `name` and its value.
  const names = arrayOrEmpty(masters).map((fields) => stringOrEmpty(arrayOrEmpty(fields)[1]));
  const [name] = names;
  if (name === undefined || names.length > 1) {
    const found = names.length === 0 ? 'none' : names.join(', ');
    const message = `${session.subject} must monitor exactly one master; found ${found}`;
    throw new StackError('rejected.ambiguous-master', message);
  }
  return name;
}
