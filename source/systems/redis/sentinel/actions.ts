import { StackError } from '../../../base/errors.ts';
import { list } from '../../../base/format.ts';
import { respondingMembers } from '../../kit/actions/targets.ts';
import { textOf } from '../../kit/fields.ts';
import { previewOf } from '../../kit/preview.ts';
import type { Action, ActionDependencies, StackState } from '../../kit/types.ts';
import { openRedisSession } from '../ask/session.ts';

const queryTimeoutMs = 2_000;

const base = { scope: 'cluster', system: 'sentinel', many: false, ask: null } as const;

const masterNameOf = ({ report }: StackState): string | null => report.redis?.masterName ?? null;

/** Returns the Sentinel's CKQUORUM reply. @throws StackError with the Sentinel's message if a failover is not possible */
async function checkQuorum(means: ActionDependencies, name: string, masterName: string): Promise<string> {
  const connections = await means.access();
  const connection = connections.find(({ member }) => member.system === 'sentinel' && member.name === name);
  if (connection === undefined) throw new StackError('unreachable', `no way to ${name} is known`);
  const session = openRedisSession(connection, queryTimeoutMs);
  try {
    return textOf((await session.ask(['sentinel', 'ckquorum', masterName]))[0]);
  } finally {
    session.close();
  }
}

const reset: Action = {
  ...base,
  id: 'sentinel.reset',
  label: 'Reset Sentinels',
  does: 'Has each Sentinel forget what it knows of Redis and find it anew, one after the other: whom nobody can see is gone.',
  danger: 'disrupts',
  unavailable(_target, seen) {
    if (masterNameOf(seen) === null) return 'no Sentinel says whom it watches';
    if (seen.report.sentinel?.tilt) return 'a Sentinel is in TILT: wait 30 s';
    return seen.report.redis?.master == null ? 'no Redis is master: a Sentinel that forgets would find nobody' : null;
  },
  async preview({ seen }) {
    const name = masterNameOf(seen);
    const names = respondingMembers('sentinel', seen);
    return previewOf({
      effects: [
        'One after the other, so that a majority can fail over throughout; each is awaited until it knows the others and the replicas again, about 10 s.',
        'Reads and writes go on.',
      ],
      literal: names.map((sentinel) => `SENTINEL RESET ${name}   # at ${sentinel}`),
      choices: [{ id: 'go', label: 'reset' }],
    });
  },
  async run({ means, seen, say, signal }) {
    const { resetSentinels } = await import('./reset.ts');
    return `${list(await resetSentinels(means, { say, signal }))} found ${masterNameOf(seen)} anew`;
  },
};

const ckquorum: Action = {
  ...base,
  id: 'sentinel.ckquorum',
  label: 'Check quorum',
  does: 'Asks each Sentinel whether enough of them can be reached to fail over.',
  danger: 'safe',
  unavailable: (_target, seen) => (masterNameOf(seen) === null ? 'no Sentinel says whom it watches' : null),
  preview: async ({ seen }) =>
    previewOf({
      effects: ['Nothing is changed.'],
      literal: respondingMembers('sentinel', seen).map(
        (name) => `SENTINEL CKQUORUM ${masterNameOf(seen)}   # at ${name}`,
      ),
      choices: [{ id: 'go', label: 'check' }],
    }),
  async run({ means, seen, say }) {
    const masterName = masterNameOf(seen) ?? '';
    const names = respondingMembers('sentinel', seen);
    const lacking: string[] = [];
    for (const name of names) {
      const reply = await checkQuorum(means, name, masterName).catch((error: unknown) => {
        if (!(error instanceof StackError)) throw error;
        lacking.push(name);
        return error.message;
      });
      say(`${name}: ${reply}`);
    }
    if (lacking.length > 0) throw new StackError('rejected', `${list(lacking)}: a dead master could not be replaced`);
    return `${list(names)} can fail over: quorum and majority can be reached`;
  },
};

export const sentinelActions: readonly Action[] = [reset, ckquorum];
