import type { MemberAccess } from '../../../engine/types.ts';
import { createPersistentProbe, formatMemberWithAddress, type Probe } from '../../kit/connection.ts';
import { openRedisClient, type RedisCommand, translateRedisError } from '../probes/client.ts';

/** Sends the commands in one write and resolves with their replies. Rejects if any reply is an error. */
export type SendRedisCommands = (commands: readonly RedisCommand[]) => Promise<readonly unknown[]>;

/** Creates a probe that queries one Redis server over a persistent connection. */
export function createRedisCommandProbe<T>(
  access: MemberAccess,
  timeoutMs: number,
  query: (send: SendRedisCommands, subject: string) => Promise<T>,
): Probe<T> {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    timeoutMs,
    open: (endpoint) => openRedisClient(endpoint, access, timeoutMs),
    query: (client) =>
      query(async (commands) => {
        const replies = await client.send(commands);
        for (const reply of replies) if (reply instanceof Error) throw reply;
        return replies;
      }, subject),
    classifyError: (error) => translateRedisError(error, subject),
  });
}
