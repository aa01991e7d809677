/** Reads how often clients' commands fail. Redis does not log that, but counts it since 6.2 (INFO commandstats). */

import type { MemberAccess } from '../../../model/access.ts';
import type { CommandCounts } from '../../contract/diagnosis/work.ts';
import { countOwnRefusals, parseErrorCounts } from '../probes/error-counts.ts';
import { withRedisReader } from '../probes/reader.ts';

/**
 * Commands whose failures are ignored, because libraries, monitors, peers and health checks try them and carry on.
 * XGROUP fails if the group exists. Case is ignored, as a module's commands may be in capitals: `cmdstat_FT.CREATE`
 * (redis/redis#14894).
 */
const ignoredCommands =
  /^(?:auth|hello|client|ping|info|role|config|command|cluster|sentinel|acl|module|latency|slowlog|memory|debug|readonly|psync|sync|replconf|multi|exec|discard|xgroup|bgsave|bgrewriteaof|\w+\.(?:create|reserve))(?:\||$)/i;
/** The common health check `redis-cli incr ping` passes despite these errors, so its rejections are not counted. */
const healthCheck = { command: 'incr', errors: ['NOAUTH', 'READONLY'] };
/** Matches `cmdstat_set:calls=9,…,rejected_calls=2,failed_calls=1`. */
const linePattern = /^cmdstat_([\w|.-]+):calls=(\d+),.*rejected_calls=(\d+),failed_calls=(\d+)/gm;

/** @throws StackError */
export async function countRedisCommands(access: MemberAccess): Promise<CommandCounts> {
  const replies = await withRedisReader(access, (reader) =>
    reader.send(['info', 'commandstats'], ['info', 'errorstats']),
  );
  return parseCommandCounts(replies.join('\n'), access.endpoint);
}

/** Returns only the commands that have failed. `endpoint` serves to subtract the errors that paws-top has caused. */
export function parseCommandCounts(info: string, endpoint: MemberAccess['endpoint']): CommandCounts {
  const { errorCounts: errors = {} } = parseErrorCounts(info, endpoint);
  const commands: Record<string, CommandCounts['commands'][string]> = {};
  for (const [, name = '', calls, rejected, failedCalls] of info.matchAll(linePattern)) {
    const mayBeHealthCheck = name === healthCheck.command && healthCheck.errors.some((code) => code in errors);
    const ownRefusals = countOwnRefusals(endpoint, name, Number(rejected));
    const rejections = mayBeHealthCheck ? 0 : Number(rejected) - ownRefusals;
    const failed = Number(failedCalls) + rejections;
    if (failed === 0 || ignoredCommands.test(name)) continue;

    // A rejected command is not counted as a call.
    const succeeded = Number(calls) - Number(failedCalls);
    commands[name.toUpperCase()] = {
      succeeded,
      failed,
      ...(ownRefusals > 0 && { mayIncludeProbes: true }),
      ...(rejections === 0 && { isNeverRejected: true }),
    };
  }

  // When EVALSHA fails with NOSCRIPT, libraries retry with EVAL. So a successful EVAL counts as a success of EVALSHA.
  const fallbacks = Number(/^cmdstat_eval:calls=(\d+)/m.exec(info)?.[1] ?? 0) - (commands.EVAL?.failed ?? 0);
  if (commands.EVALSHA) commands.EVALSHA = { ...commands.EVALSHA, succeeded: commands.EVALSHA.succeeded + fallbacks };
  return { commands, errors };
}
