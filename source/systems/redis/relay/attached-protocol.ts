/**
 * Speaks Redis for a relay that is attached to a running client's container. A Sentinel needs no relay of its own,
 * because the connections to the addresses that it gives out are redirected too.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { type AttachedProtocol, peek, tlsHandshakeByte } from '../../contract/relay/attached.ts';
import { parseWriteCommands } from './commands.ts';
import { describeCommand } from './effect.ts';
import { RedisRelaySession } from './session.ts';

export const attachedRedis: AttachedProtocol = {
  async greet(client) {
    const start = await peek(client, 1);
    if (start === null) return { kind: 'left' };
    if (start[0] === tlsHandshakeByte) return { kind: 'tls' };
    return { kind: 'plain', login: { user: null, database: null } };
  },
  async connect(server, _asksForTls, onSocket) {
    const socket = connect({ ...server, noDelay: true });
    onSocket(socket);
    await once(socket, 'connect');
    return socket;
  },
  createReader(commands) {
    const isWrite = parseWriteCommands(commands);
    return {
      startSession: (link) => new RedisRelaySession(link, isWrite),
      describe: (text, bytes) => describeCommand(text, bytes, isWrite),
    };
  },
};
