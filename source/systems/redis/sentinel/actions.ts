import { StackError } from '../../../base/errors.ts';
import { list } from '../../../base/format.ts';
import { findMemberAccess, respondingMembers } from '../../kit/actions/targets.ts';
import { textOf } from '../../kit/fields.ts';
import { previewOf } from '../../kit/preview.ts';
import type { Action, ActionDependencies, StackState } from '../../kit/types.ts';
import { openRedisSession } from '../ask/session.ts';

const queryTimeoutMs = 2_000;

const base = { scope: 'cluster', system: 'sentinel', many: false, ask: null } as const;

const noMasterName = 'no Sentinel reports a monitored master';

const masterNameOf = ({ report }: StackState): string | null => report.redis?.masterName ?? null;

/** Returns the Sentinel's CKQUORUM reply. @throws StackError with the Sentinel's message if a failover is not possible */
async function checkQuorum(means: ActionDependencies, name: string, masterName: string): Promise<string> {
  const session = openRedisSession(await findMemberAccess(means, 'sentinel', name), queryTimeoutMs);
  return textOf((await session.ask(['sentinel', 'ckquorum', masterName]).finally(session.close))[0]);
}

const reset: Action = {
  ...base,
  id: 'sentinel.reset',
  label: 'Reset Sentinels',
  does: 'Makes each Sentinel in turn rediscover the replicas and the other Sentinels, which removes those that no longer exist.',
  danger: 'disrupts',
  unavailable(_target, seen) {
    if (masterNameOf(seen) === null) return noMasterName;
    if (seen.report.sentinel?.tilt) return 'a Sentinel is in TILT mode: wait 30 s';
    return seen.report.redis?.master == null
      ? 'Redis has no master, so a reset Sentinel could not find the replicas'
      : null;
  },
  async preview({ seen }) {
    const name = masterNameOf(seen);
    const names = respondingMembers('sentinel', seen);
    return previewOf({
      effects: [
        'Sentinels are reset one at a time, so a majority can always fail over. Each needs about 10 s to rediscover the replicas and the other Sentinels.',
        'Reads and writes continue.',
      ],
      literal: names.map((sentinel) => `SENTINEL RESET ${name}   # on ${sentinel}`),
      choices: [{ id: 'go', label: 'reset' }],
    });
  },
  async run({ means, seen, say, signal }) {
    const { resetSentinels } = await import('./reset.ts');
    return `${list(await resetSentinels(means, { say, signal }))} rediscovered ${masterNameOf(seen)}`;
  },
};

const ckquorum: Action = {
  ...base,
  id: 'sentinel.ckquorum',
  label: 'Check quorum',
  does: 'Asks each Sentinel whether it can reach enough Sentinels to fail over.',
  danger: 'safe',
  unavailable: (_target, seen) => (masterNameOf(seen) === null ? noMasterName : null),
  preview: async ({ seen }) =>
    previewOf({
      effects: ['Nothing is changed.'],
      literal: respondingMembers('sentinel', seen).map(
        (name) => `SENTINEL CKQUORUM ${masterNameOf(seen)}   # on ${name}`,
      ),
      choices: [{ id: 'go', label: 'check' }],
    }),
  async run({ means, seen, say }) {
    const masterName = masterNameOf(seen) ?? '';
    const names = respondingMembers('sentinel', seen);
    const failed: string[] = [];
    for (const name of names) {
      const reply = await checkQuorum(means, name, masterName).catch((error: unknown) => {
        if (!(error instanceof StackError)) throw error;
        failed.push(name);
        return error.message;
      });
      say(`${name}: ${reply}`);
    }
    if (failed.length > 0)
      throw new StackError(
        'rejected.no-quorum',
        `quorum check failed on ${list(failed)}: a failover would not be possible`,
      );
    return `${list(names)} can fail over: enough Sentinels are reachable`;
  },
};

export const sentinelActions: readonly Action[] = [reset, ckquorum];
