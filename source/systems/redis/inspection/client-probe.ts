import { StackError } from '../../../base/errors.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { errorMessageOf } from '../../clients/failures.ts';
import {
  type EntryPoint,
  type KnownError,
  notProbed,
  type ProbeOutcome,
  probePassed,
  probeTimeoutMs,
} from '../../contract/diagnosis/inspection.ts';
import { openRedisSession, type RedisSession } from '../probes/session.ts';
import { redisRefusals } from '../rows.ts';

/** Uses a new connection and closes it afterwards. @throws StackError */
export async function withRedisSession<T>(
  access: MemberAccess,
  use: (session: RedisSession) => Promise<T>,
): Promise<T> {
  const session = openRedisSession(access, probeTimeoutMs);
  try {
    return await use(session);
  } finally {
    session.close();
  }
}

/**
 * Opens a new connection and checks that it could write. Redis makes all its checks when it queues a command in a
 * transaction (src/server.c, processCommand), so the write is discarded without ever running. @throws StackError
 */
export const probeRedisAsClient = (access: MemberAccess, purpose: EntryPoint['purpose']): Promise<ProbeOutcome> =>
  withRedisSession(access, async (session) => {
    if (purpose === 'writes') {
      await session.send(['multi']);
      await session.send(['set', 'paws-top:probe', '1', 'xx'], ['discard']);
    } else {
      await session.send(['ping']);
    }
    return probePassed;
  }).catch(skipIfNotPermitted);

/** The user that paws-top monitors with may have fewer rights than the applications' users. Rethrows any other error. */
export function skipIfNotPermitted(error: unknown): ProbeOutcome {
  const text = error instanceof StackError ? errorMessageOf(error.cause) : '';
  if (/^(NOPERM|MOVED|ERR unknown command)/.test(text)) return notProbed(`paws-top may not run the probe: ${text}`);
  throw error;
}

/** The messages are from Redis's src/networking.c and src/server.c. */
export const knownRedisErrors: readonly KnownError[] = [
  ...redisRefusals,
  {
    pattern: /^OOM/,
    cause: 'its memory is full',
    fix: 'Raise maxmemory; `redis-cli --memkeys` shows what uses the memory.',
  },
  {
    pattern: /^(WRONGPASS|NOAUTH)/,
    cause: 'the password has changed',
    fix: 'Restore the password, or give the new one to all clients, replicas and Sentinels.',
  },
  {
    pattern: 'timeout',
    cause: 'new clients hang',
    fix: 'Look for a slow command (SLOWLOG GET), or for a client that has sent CLIENT PAUSE.',
  },
];
