import type { Access } from '../../../engine/types.ts';
import { keepConnection, subjectOf } from '../../kit/connection.ts';
import type { Probe } from '../../kit/probe.ts';
import { type Command, explainRedis, openRedisClient } from '../ask/client.ts';

/** Sends the commands in one write and resolves with their replies. Rejects if any reply is an error. */
export type Send = (commands: readonly Command[]) => Promise<readonly unknown[]>;

/** Creates a probe that queries one Redis server over a persistent connection. */
export function probeOf<T>(
  access: Access,
  deadlineMs: number,
  ask: (send: Send, subject: string) => Promise<T>,
): Probe<T> {
  const subject = subjectOf(access.member.name, access.endpoint);
  return keepConnection({
    subject,
    endpoint: access.endpoint,
    deadlineMs,
    open: (endpoint) => openRedisClient(endpoint, access, deadlineMs),
    ask: (client) =>
      ask(async (commands) => {
        const replies = await client.send(commands);
        for (const reply of replies) if (reply instanceof Error) throw reply;
        return replies;
      }, subject),
    explain: (error) => explainRedis(error, subject),
  });
}
