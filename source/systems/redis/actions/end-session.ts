import { StackError } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { cancelChoice, previewOf, refusedPreview } from '../../kit/preview.ts';
import type { Action, ActionDependencies, Target } from '../../kit/types.ts';
import { openRedisSession } from '../ask/session.ts';
import { parseClients } from '../clients/sessions.ts';

const timeoutMs = 3_000;

async function sendCommand(
  means: ActionDependencies,
  target: Target,
  command: readonly [string, ...string[]],
): Promise<unknown> {
  const connection = (await means.access()).find(
    ({ member }) => member.system === 'redis' && member.name === (target.member ?? target.name),
  );
  if (connection === undefined) throw new StackError('precondition', `${target.name} is not here any more`);
  const session = openRedisSession(connection, timeoutMs);
  try {
    const [reply] = await session.ask([...command]);
    return reply;
  } finally {
    session.close();
  }
}

export const endSession: Action = {
  id: 'redis.end-session',
  label: 'End a session',
  does: 'Ends the connection of one client of this Redis.',
  scope: 'member',
  system: 'redis',
  danger: 'disrupts',
  many: false,
  ask: { what: 'Client', hint: 'its id, as the sessions (Q) and CLIENT LIST show it', initial: '' },
  unavailable: ({ member, name }, { report }) =>
    report.redis?.members.find((row) => row.name === (member ?? name))?.reading === 'ok' ? null : 'it does not answer',
  async preview({ targets: [target], input, means }) {
    if (target === undefined || !/^\d{1,15}$/.test(input)) return refusedPreview('a client is a number: its id');
    const clients = parseClients(String(await sendCommand(means, target, ['client', 'list'])));
    const client = clients.find(({ id }) => id === input);
    if (client === undefined) {
      return refusedPreview(
        `${target.name} has no client ${input}: it has left, or is a replica, a Sentinel or paws-top itself`,
      );
    }
    const nameSuffix = client.application === '' ? '' : `, as "${sanitizeLine(client.application)}"`;
    return previewOf({
      effects: [
        `${sanitizeLine(client.user) || 'Somebody'} is connected from ${client.address ?? 'its container'}${nameSuffix}.`,
        'What it has begun is undone, and it has to connect anew.',
      ],
      literal: [`CLIENT KILL ID ${input}`],
      choices: [{ id: 'end', label: 'end the session' }, cancelChoice],
    });
  },
  async run({ targets: [target], input, means }) {
    if (target === undefined) throw new StackError('internal', 'nobody is meant');
    const ended = Number(await sendCommand(means, target, ['client', 'kill', 'id', input]));
    return ended === 1 ? `the session ${input} has ended` : `the session ${input} had ended before`;
  },
};
