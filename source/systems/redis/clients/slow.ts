import { hostOf } from '../../../base/members.ts';
import { redactRedisCommand } from '../../../base/redact/arguments.ts';
import { listOf, numberOf, textOf } from '../../kit/fields.ts';
import type { SlowCommand } from '../../kit/sessions.ts';
import type { OpenProbe } from '../../system.ts';
import { createRedisProbe } from './probe.ts';

export const openSlowProbe: OpenProbe<readonly SlowCommand[]> = (access, deadlineMs) =>
  createRedisProbe(access, deadlineMs, async (send) => parseSlowLog((await send([['slowlog', 'get', '128']]))[0]));

/** A SLOWLOG entry holds: ID, time (epoch seconds), duration (microseconds), arguments, client address, client name. */
export const parseSlowLog = (reply: unknown): readonly SlowCommand[] =>
  listOf(reply).map((entry) => {
    const [id, at, took, args, address, name] = listOf(entry);
    return {
      id: String(id),
      at: numberOf(at) * 1_000,
      tookMs: numberOf(took) / 1_000,
      command: redactRedisCommand(listOf(args).map(textOf)),
      address: hostOf(textOf(address)),
      application: textOf(name).slice(0, 200),
    };
  });
