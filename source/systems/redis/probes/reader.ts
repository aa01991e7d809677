/** Reads from a Redis server or Sentinel through the connection that polls it. */
import { StackError } from '../../../base/errors.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { formatMemberWithAddress } from '../../clients/connection.ts';
import { noEndpointError } from '../../clients/failures.ts';
import { MemberReaders, openMemberReads } from '../../clients/member-reader.ts';
import { probeTimeoutMs } from '../../contract/diagnosis/inspection.ts';
import { openRedisClient, type RedisClient, type RedisCommand, translateRedisError } from './client.ts';
import type { RedisSession } from './session.ts';

/** Use it only for commands that change nothing. That excludes SELECT and MULTI, which change the shared session. */
export type RedisReader = Pick<RedisSession, 'subject' | 'send'>;

export const redisReaders = new MemberReaders<RedisClient>();

export const toRequestKey = (commands: readonly RedisCommand[]): string => JSON.stringify(commands);

/** Commands for which a recent reply may be reused. INFO with a section is excluded: it is used for clocks and counters. */
const recallablePattern = /^(?:info$|config get |acl list$|sentinel masters$)/;

/** May reuse the poll's connection. To test a login or a TLS handshake, use `withRedisSession`. @throws StackError */
export async function withRedisReader<T>(
  access: MemberAccess,
  use: (reader: RedisReader) => Promise<T>,
  timeoutMs = probeTimeoutMs,
): Promise<T> {
  const { member, endpoint } = access;
  const subject = formatMemberWithAddress(member.name, endpoint);
  if (endpoint === null) throw noEndpointError(subject);
  const reads = openMemberReads(redisReaders.find(access), () => openRedisClient(endpoint, access, timeoutMs));

  async function send(...commands: readonly RedisCommand[]): Promise<readonly unknown[]> {
    const reading = reads.read({
      key: toRequestKey(commands),
      mayBeRecalled: commands.every((command) => recallablePattern.test(command.join(' '))),
      async send(client) {
        const replies = await client.send(commands);
        for (const reply of replies) if (reply instanceof Error) throw reply;
        return replies;
      },
    });
    return withRequestTimeout(reading, timeoutMs, subject).catch((error: unknown) => {
      throw error instanceof StackError ? error : (translateRedisError(error, subject) ?? error);
    });
  }

  try {
    return await use({ subject, send });
  } finally {
    reads.close();
  }
}
