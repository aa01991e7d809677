import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { StackError } from '../../../base/errors.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { noEndpointError, toSocketError } from '../../clients/failures.ts';
import { checkMemberCertificate, memberTlsOptions, previewMemberCertificate } from '../../clients/tls.ts';
import type { RelaySource, RelayTarget } from '../../contract/relay/types.ts';
import { formatUrlLogin, redirectUrl } from '../../contract/relay/urls.ts';
import { openRedisMemberClient } from '../drills/ledger.ts';
import { createAddressDirectory } from '../drills/server-directory.ts';
import { type RedisCommand, translateRedisError } from '../probes/client.ts';
import { parseWriteCommands } from './commands.ts';
import { describeCommand } from './effect.ts';
import { RedisKeyReader } from './key-reader.ts';
import { RedisRelaySession } from './session.ts';

const timeoutMs = 10_000;

function redirectingServerError(kind: string): StackError {
  const why = 'its clients learn other addresses, and would bypass the relay';
  const hint = 'test a real failover with paws-top drill, or give the address of a single server';
  return new StackError('precondition.relay-unsupported', `cannot relay ${kind}: ${why}; ${hint}`);
}

/**
 * Checks that a relay can stand in front of the Redis server in the user's address, and returns how to connect to it
 * and read its traffic. @throws StackError
 */
export async function openRedisRelayTarget(source: RelaySource): Promise<RelayTarget> {
  if (/^\w+[+-]sentinel:/i.test(source.text)) throw redirectingServerError('a Sentinel');
  const directory = createAddressDirectory(source);
  if (directory.seeds.length > 1) throw redirectingServerError('a group of Sentinels or a Redis Cluster');
  const access = await directory.accessTo(directory.seeds[0] ?? '');
  const { endpoint, credentials, tls, member } = access;
  if (endpoint === null) throw noEndpointError(member.name);

  await previewMemberCertificate(access, true);
  const [info, commands] = await ask(access, [['info', 'server'], ['command']]);
  const mode = /^(?:redis|server)_mode:(\w+)/m.exec(String(info))?.[1] ?? (await probeMode(access));
  if (mode === 'sentinel') throw redirectingServerError(`the Sentinel ${member.name}`);
  if (mode === 'cluster') throw redirectingServerError(`the Redis Cluster at ${member.name}`);
  if (source.isExposed) await requirePassword(access);
  const isWrite = parseWriteCommands(commands);

  return {
    server: endpoint,
    async connect(onSocket) {
      const address = { host: endpoint.host, port: endpoint.port };
      // Passing `true` instead of the member's TLS settings presents no client certificate.
      const socket = tls ? connectTls({ ...address, ...memberTlsOptions(true, endpoint) }) : connect(address);
      onSocket(socket);
      await once(socket, tls ? 'secureConnect' : 'connect');
      if (socket instanceof TLSSocket) await checkMemberCertificate(socket, endpoint);
      return socket.setNoDelay();
    },
    startSession: (link) => new RedisRelaySession(link, isWrite),
    describe: (text, bytes) => describeCommand(text, bytes, isWrite),
    openRowReader: () => new RedisKeyReader(access),
    describeAccess(relay) {
      const login = formatUrlLogin(credentials.username, credentials.password);
      const url = redirectUrl(source.text.includes('://') ? source.text : 'redis://', relay, { login });
      return { url, variables: { REDIS_URL: url } };
    },
  };
}

/**
 * Finds the server's mode from the command that it accepts. Use it only if INFO is forbidden, because a single server
 * counts both commands as errors.
 */
async function probeMode(access: MemberAccess): Promise<string> {
  const [masters, slots] = await ask(access, [
    ['sentinel', 'masters'],
    ['cluster', 'slots'],
  ]);
  if (Array.isArray(masters)) return 'sentinel';
  return Array.isArray(slots) ? 'cluster' : 'standalone';
}

async function ask(access: MemberAccess, commands: readonly RedisCommand[]): Promise<readonly unknown[]> {
  const { name } = access.member;
  const client = openRedisMemberClient(access, timeoutMs);
  try {
    return await withRequestTimeout(client.send(commands), timeoutMs, name);
  } catch (error) {
    if (error instanceof StackError) throw error;
    throw translateRedisError(error, name) ?? toSocketError(name, error);
  } finally {
    client.close();
  }
}

/** A server without a password relies on its bind address or on protected mode, and the relay would defeat both. */
async function requirePassword(access: MemberAccess): Promise<void> {
  const [reply] = await ask({ ...access, credentials: { username: null, password: null } }, [['ping']]);
  if (reply instanceof Error && reply.message.startsWith('NOAUTH')) return;
  const why = 'it asks for no password, so the relay would let others in';
  const message = `cannot relay ${access.member.name}: ${why}; set requirepass, or remove --listen`;
  throw new StackError('precondition.relay-needs-password', message);
}
