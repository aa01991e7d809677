import { hostOf } from '../../../base/members.ts';
import { redactRedisCommand } from '../../../base/redact/arguments.ts';
import { arrayOrEmpty, numberOrZero, stringOrEmpty } from '../../kit/fields.ts';
import type { SlowCommand } from '../../kit/sessions.ts';
import type { OpenProbe } from '../../system.ts';
import { createRedisProbe } from './probe.ts';

export const openSlowLogProbe: OpenProbe<readonly SlowCommand[]> = (access, deadlineMs) =>
  createRedisProbe(access, deadlineMs, async (send) => parseSlowLog((await send([['slowlog', 'get', '128']]))[0]));

/** A SLOWLOG entry holds: ID, time (epoch seconds), duration (microseconds), arguments, client address, client name. */
export const parseSlowLog = (reply: unknown): readonly SlowCommand[] =>
  arrayOrEmpty(reply).map((entry) => {
    const [id, at, took, args, address, name] = arrayOrEmpty(entry);
    return {
      id: String(id),
      at: numberOrZero(at) * 1_000,
      tookMs: numberOrZero(took) / 1_000,
      command: redactRedisCommand(arrayOrEmpty(args).map(stringOrEmpty)),
      address: hostOf(stringOrEmpty(address)),
      application: stringOrEmpty(name).slice(0, 200),
    };
  });
