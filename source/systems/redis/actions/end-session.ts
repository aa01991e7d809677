import { StackError } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { cancelChoice, cancelledMessage, createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import type { Action, ActionDependencies, ActionTarget } from '../../contract/actions/types.ts';
import type { RedisCommand } from '../probes/client.ts';

const timeoutMs = 3_000;

async function sendCommand(
  dependencies: ActionDependencies,
  target: ActionTarget,
  command: RedisCommand,
): Promise<unknown> {
  const name = target.member ?? target.name;
  const connections = await dependencies.access();
  const access = connections.find(({ member }) => member.system === 'redis' && member.name === name);
  if (access === undefined) throw new StackError('precondition.member-gone', `${target.name} no longer exists`);

  // The menu lists this action on every stack, so the client library loads only here.
  const { openRedisSession } = await import('../probes/session.ts');
  const session = openRedisSession(access, timeoutMs);
  const [reply] = await session.send(command).finally(session.close);
  return reply;
}

export const redisEndSessionAction: Action = {
  id: 'redis.end-session',
  label: 'End a session',
  description: 'Closes one client connection to this Redis server.',
  scope: 'member',
  system: 'redis',
  danger: 'disrupts',
  acceptsMultiple: false,
  prompt: { label: 'Client', hint: 'client ID from Sessions (Q) or CLIENT LIST', initial: '' },
  unavailable(target, { report }) {
    const name = target.member ?? target.name;
    const row = report.redis?.members.find((member) => member.name === name);
    return row?.reading === 'ok' ? null : 'this member is not responding';
  },
  async preview({ targets: [target], input, dependencies }) {
    if (target === undefined || !/^\d{1,15}$/.test(input)) return refusedPreview('the client ID must be a number');

    const reply = await sendCommand(dependencies, target, ['client', 'list']);
    const { parseRedisClientList } = await import('../clients/sessions.ts');
    const clients = parseRedisClientList(String(reply));
    const client = clients.find(({ id }) => id === input);
    if (client === undefined) {
      const why = 'it has disconnected, or it is a replica, a Sentinel or paws-top itself';
      return refusedPreview(`client ${input} not found on ${target.name}: ${why}`);
    }

    const user = sanitizeLine(client.user) || 'A client';
    const origin = client.address ?? 'its container';
    const nameSuffix = client.application === '' ? '' : `, as "${sanitizeLine(client.application)}"`;
    return createActionPreview({
      effects: [
        `${user} is connected from ${origin}${nameSuffix}.`,
        'Any open transaction is discarded, and the client must reconnect.',
      ],
      commands: [`CLIENT KILL ID ${input}`],
      choices: [{ id: 'end', label: 'end the session' }, cancelChoice],
    });
  },
  async run({ targets: [target], input, dependencies, choice }) {
    if (choice === cancelChoice.id) return cancelledMessage;
    if (target === undefined) throw new StackError('internal', 'the action has no target');
    const ended = Number(await sendCommand(dependencies, target, ['client', 'kill', 'id', input]));
    return ended === 1 ? `session ${input} ended` : `session ${input} had already ended`;
  },
};
