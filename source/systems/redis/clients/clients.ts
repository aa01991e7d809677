import { arrayOrEmpty } from '../../kit/fields.ts';
import type { ClientQueries } from '../../kit/sessions.ts';
import { openRedisSession } from '../probes/session.ts';
import { openLargestKeysProbe } from './keys.ts';
import { openRejectionCountersProbe } from './refusals.ts';
import { openRedisSessionsProbe, openSlowLogProbe } from './sessions.ts';

const source = 'redis.io/docs/latest/develop/reference/sentinel-clients';

export const redisClientQueries: ClientQueries = {
  sessions: openRedisSessionsProbe,
  slow: openSlowLogProbe,
  keys: openLargestKeysProbe,
  refusals: openRejectionCountersProbe,

  // CLIENT LIST shows a client's last command even if it was refused. COMMAND INFO identifies the write commands.
  async writing(sessions, access) {
    const names = [...new Set(sessions.map(({ query }) => query))];
    if (names.length === 0) return [];
    const redis = openRedisSession(access, 500);
    const [known] = await redis.send(['command', 'info', ...names]).finally(redis.close);
    const flags = arrayOrEmpty(known).map((info) => arrayOrEmpty(arrayOrEmpty(info)[2]));
    const writes = names.filter((_, index) => flags[index]?.includes('write'));
    return sessions.filter(({ query }) => writes.includes(query));
  },

  remedies: [
    { of: 'stranded', source, text: "Give the Redis client the Sentinels and the master's name, not a node address." },
    { of: 'late', source, text: 'Make the Redis client query the Sentinels and check ROLE on every reconnect.' },
    { of: 'hangs', source, text: 'Set a timeout in the Redis client, so that it reconnects through the Sentinels.' },
  ],
};
