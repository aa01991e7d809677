import { hostOf } from '../../../base/members.ts';
import { redactRedisCommand } from '../../../base/redact/arguments.ts';
import { listOf, numberOf, textOf } from '../../kit/fields.ts';
import type { Slow } from '../../kit/sessions.ts';
import type { Open } from '../../system.ts';
import { probeOf } from './probe.ts';

export const openSlowProbe: Open<readonly Slow[]> = (access, deadlineMs) =>
  probeOf(access, deadlineMs, async (send) => parseSlowLog((await send([['slowlog', 'get', '128']]))[0]));

/** A SLOWLOG entry holds: ID, time (epoch seconds), duration (microseconds), arguments, client address, client name. */
export const parseSlowLog = (reply: unknown): readonly Slow[] =>
  listOf(reply).map((entry) => {
    const [id, at, took, words, address, name] = listOf(entry);
    return {
      id: String(id),
      at: numberOf(at) * 1_000,
      tookMs: numberOf(took) / 1_000,
      command: redactRedisCommand(listOf(words).map(textOf)),
      address: hostOf(textOf(address)),
      application: textOf(name).slice(0, 200),
    };
  });
