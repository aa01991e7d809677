import { StackError } from '../../../base/errors.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { formatMemberWithAddress } from '../../clients/connection.ts';
import { noEndpointError } from '../../clients/failures.ts';
import type { RedisClient, RedisCommand } from './client.ts';

export type RedisSession = {
  /** The member's label for use in messages, such as `redis1 (127.0.0.1:6379)`. */
  readonly subject: string;
  /**
   * Sends the commands in one write and resolves with their replies. Rejects on an error reply or a timeout. Any
   * failure other than a rejected command drops the connection. Commands are never resent. @throws StackError
   */
  send(...commands: readonly RedisCommand[]): Promise<readonly unknown[]>;
  close(): void;
};

/**
 * Opens a session with one Redis server or Sentinel. It connects lazily and reconnects when needed, because a Sentinel
 * disconnects all clients of a node whose role it changes (redis src/sentinel.c, sentinelSendSlaveOf).
 */
export function openRedisSession(access: MemberAccess, timeoutMs: number): RedisSession {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  let client: RedisClient | null = null;

  const drop = () => {
    client?.close();
    client = null;
  };

  return {
    subject,
    async send(...commands) {
      const { translateRedisError, openRedisClient } = await import('./client.ts');
      if (access.endpoint === null) throw noEndpointError(subject);

      if (client?.isDead?.()) drop();
      client ??= openRedisClient(access.endpoint, access, timeoutMs);
      try {
        const replies = await withRequestTimeout(client.send(commands), timeoutMs, subject);
        const refused = replies.find((reply) => reply instanceof Error);
        if (refused !== undefined) throw refused;
        return replies;
      } catch (error) {
        const stackError = error instanceof StackError ? error : translateRedisError(error, subject);
        if (stackError?.kind !== 'rejected') drop();
        throw stackError ?? error;
      }
    },
    close: drop,
  };
}
