/** What Redis is asked before a relay is attached to one of its clients. */
import { arrayOrEmpty } from '../../../base/fields.ts';
import type { AttachSupport } from '../../contract/relay/attach-support.ts';
import { openRedisSession } from '../probes/session.ts';
import { RedisKeyReader } from './key-reader.ts';

const timeoutMs = 5_000;

export const redisAttachSupport: AttachSupport = {
  async findObstacle({ tls, member }, { logins }) {
    if (!tls || logins.length === 0) return null;
    return { code: 'precondition.attach-tls', why: `${member.name} requires TLS, which the relay cannot read` };
  },
  async findRowSource(access) {
    const redis = openRedisSession(access, timeoutMs);
    const [role] = await redis.send(['role']).finally(redis.close);
    return arrayOrEmpty(role)[0] === 'master' ? () => new RedisKeyReader(access) : null;
  },
  async readFacts(access) {
    const redis = openRedisSession(access, timeoutMs);
    const [commands] = await redis.send(['command']).finally(redis.close);
    return commands;
  },
};
