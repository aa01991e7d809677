import type { MemberAccess } from '../../../engine/types.ts';
import { stringOrEmpty } from '../../kit/fields.ts';
import { doctorQueryTimeoutMs } from '../../kit/read-failures.ts';
import { parseInfoReply } from '../probes/client.ts';
import { openRedisSession } from '../probes/session.ts';
import { redisReplyToObject } from '../sentinel/probe.ts';

const settings = [
  'appendfsync',
  'appendonly',
  'maxmemory',
  'maxmemory-policy',
  'min-replicas-to-write',
  'replica-announce-ip',
  'replica-priority',
  'replica-read-only',
  'save',
];
const secrets = ['masterauth', 'requirepass'];

/** Reads a server's settings with CONFIG GET and INFO. For passwords, records only whether they are set. @throws StackError */
export async function readRedisFacts(access: MemberAccess): Promise<RedisFacts> {
  const session = openRedisSession(access, doctorQueryTimeoutMs);
  try {
    // One command per setting: CONFIG GET accepts several names only since Redis 7.
    const names = [...settings, ...secrets];
    const commands = names.map((name) => ['config', 'get', name] as const);
    const [info, ...replies] = await session.send(['info', 'server'], ...commands);
    const found = Object.fromEntries(replies.flatMap((reply) => Object.entries(redisReplyToObject(reply))));
    return {
      member: access.member.name,
      config: Object.fromEntries(
        settings.flatMap((name) => (name in found ? [[name, stringOrEmpty(found[name])]] : [])),
      ),
      masterauthSet: stringOrEmpty(found.masterauth) !== '',
      requirepassSet: stringOrEmpty(found.requirepass) !== '',
      configFile: parseInfoReply(stringOrEmpty(info)).get('config_file') || null,
    };
  } finally {
    session.close();
  }
}

/** Details of a Redis member that only the doctor reads. */
export type RedisFacts = {
  readonly member: string;
  /** CONFIG GET values without secrets. For passwords, the fields below record only whether they are set. */
  readonly config: Readonly<Record<string, string>>;
  readonly masterauthSet: boolean;
  readonly requirepassSet: boolean;
  readonly configFile: string | null;
};
