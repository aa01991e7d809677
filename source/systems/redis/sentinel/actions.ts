import { StackError } from '../../../base/errors.ts';
import { stringOrEmpty } from '../../../base/fields.ts';
import { formatList } from '../../../base/format.ts';
import { quoteForRedis } from '../../../base/quoting.ts';
import type { StackState } from '../../../model/view.ts';
import { createActionPreview } from '../../contract/actions/preview.ts';
import { findMemberAccess, respondingMemberNames } from '../../contract/actions/targets.ts';
import type { Action, ActionDependencies } from '../../contract/actions/types.ts';

const queryTimeoutMs = 2_000;

const base = { scope: 'cluster', system: 'sentinel', acceptsMultiple: false, prompt: null } as const;

const noMasterName = 'no Sentinel reports a monitored master';

const masterNameOf = ({ report }: StackState): string | null => report.redis?.masterName ?? null;

/** Returns the Sentinel's CKQUORUM reply. @throws StackError with the Sentinel's message if a failover is not possible */
async function checkQuorum(dependencies: ActionDependencies, name: string, masterName: string): Promise<string> {
  const access = await findMemberAccess(dependencies, 'sentinel', name);
  const { openRedisSession } = await import('../probes/session.ts');
  const session = openRedisSession(access, queryTimeoutMs);
  const [reply] = await session.send(['sentinel', 'ckquorum', masterName]).finally(session.close);
  return stringOrEmpty(reply);
}

const reset: Action = {
  ...base,
  id: 'sentinel.reset',
  label: 'Reset Sentinels',
  description:
    'Resets the Sentinels one at a time, so that they forget the replicas and Sentinels that no longer exist.',
  danger: 'disrupts',
  unavailable(_target, state) {
    if (masterNameOf(state) === null) return noMasterName;
    if (state.report.sentinel?.tilt) return 'a Sentinel is in TILT mode: wait 30 s';
    const hasMaster = state.report.redis?.master != null;
    return hasMaster ? null : 'Redis has no master, so the Sentinels would not find the replicas after a reset';
  },
  async preview({ stackState }) {
    const name = masterNameOf(stackState);
    const names = respondingMemberNames('sentinel', stackState);
    return createActionPreview({
      effects: [
        'Sentinels are reset one at a time, so a majority can always fail over. Each needs about 10 s to rediscover the replicas and the other Sentinels.',
        'Reads and writes continue.',
      ],
      commands: names.map((sentinel) => `SENTINEL RESET ${quoteForRedis(name ?? 'NAME')}   # on ${sentinel}`),
      choices: [{ id: 'go', label: 'reset' }],
    });
  },
  async run({ dependencies, stackState, log, signal }) {
    const { resetSentinels } = await import('./reset.ts');
    const names = await resetSentinels(dependencies, { log, signal });
    return `${formatList(names)} rediscovered ${masterNameOf(stackState)}`;
  },
};

const ckquorum: Action = {
  ...base,
  id: 'sentinel.ckquorum',
  label: 'Check quorum',
  description: 'Asks each Sentinel whether it can reach enough Sentinels to fail over.',
  danger: 'safe',
  unavailable: (_target, state) => (masterNameOf(state) === null ? noMasterName : null),
  preview: async ({ stackState }) =>
    createActionPreview({
      effects: ['Nothing is changed.'],
      commands: respondingMemberNames('sentinel', stackState).map(
        (name) => `SENTINEL CKQUORUM ${quoteForRedis(masterNameOf(stackState) ?? 'NAME')}   # on ${name}`,
      ),
      choices: [{ id: 'go', label: 'check' }],
    }),
  async run({ dependencies, stackState, log }) {
    const masterName = masterNameOf(stackState) ?? '';
    const names = respondingMemberNames('sentinel', stackState);
    const failed: string[] = [];
    for (const name of names) {
      const reply = await checkQuorum(dependencies, name, masterName).catch((error: unknown) => {
        if (!(error instanceof StackError)) throw error;
        failed.push(name);
        return error.message;
      });
      log(`${name}: ${reply}`);
    }
    if (failed.length === 0) return `${formatList(names)} can fail over: enough Sentinels are reachable`;

    const message = `quorum check failed on ${formatList(failed)}: a failover may not be possible`;
    throw new StackError('rejected.no-quorum', message);
  },
};

export const sentinelActions: readonly Action[] = [reset, ckquorum];
