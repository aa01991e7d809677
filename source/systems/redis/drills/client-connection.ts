import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, stringOrEmpty } from '../../../base/fields.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ClientConnection, ServerIdentity } from '../../contract/drills/client-route.ts';
import { ledgerRequestTimeoutMs, type WriteOutcome } from '../../contract/drills/ledger-store.ts';
import { parseInfoReply, type RedisClient, type RedisCommand, translateRedisError } from '../probes/client.ts';
import { classifyRedisWriteError, ledgerKeyOf, openRedisMemberClient, placeholderElement } from './ledger.ts';
import { registerAdvertisedServer, type ServerDirectory } from './server-directory.ts';

export type RedisRouteConnection = Omit<ClientConnection, 'asTestData'> & Pick<RedisClient, 'send'>;

/**
 * Opens a connection that adds test writes to the set `key`. The first `identify` moves on to the master that a
 * Sentinel or a redirection names. After that, the server is fixed.
 */
export function openRedisRouteConnection(
  directory: ServerDirectory,
  server: string,
  key: string,
): RedisRouteConnection {
  let current: { readonly client: RedisClient; readonly access: MemberAccess } | null = null;
  let isClosed = false;
  let hasIdentified = false;

  async function connectTo(name: string) {
    current?.client.close();
    const access = await directory.accessTo(name);
    if (isClosed) throw new StackError('closed', `the request to ${name} was cancelled`);
    current = { client: openRedisMemberClient(access, ledgerRequestTimeoutMs), access };
    return current;
  }

  const ensureConnected = async () => current ?? (await connectTo(server));

  async function send(commands: readonly RedisCommand[]): Promise<readonly unknown[]> {
    const { client } = await ensureConnected();
    return client.send(commands);
  }

  async function moveTo(host: unknown, port: unknown): Promise<void> {
    const { access } = await ensureConnected();
    await connectTo(registerAdvertisedServer(directory, host, port, access));
  }

  async function askSentinel(masterName: string): Promise<void> {
    const [reply] = await send([['sentinel', 'get-master-addr-by-name', masterName]]);
    if (reply instanceof Error) throw reply;
    const [host, port] = arrayOrEmpty(reply);
    if (port === undefined) throw new StackError('rejected.no-leader', `${server} knows no master ${masterName}`);
    await moveTo(host, port);
  }

  async function identify(): Promise<ServerIdentity> {
    const isFirst = !hasIdentified;
    hasIdentified = true;
    if (isFirst && directory.masterName !== undefined) await askSentinel(directory.masterName);

    // The count is not used. Reading the key tests reads, and makes a cluster node that does not own it answer MOVED.
    const [readReply, ...details] = await send([['scard', key], ...identityCommands]);
    if (!(readReply instanceof Error)) {
      const { access } = await ensureConnected();
      return parseIdentity(details, access, directory.isDiscovered);
    }

    const [, host, port] = /^MOVED \d+ (.*):(\d+)$/.exec(readReply.message) ?? [];
    if (!isFirst || port === undefined) throw readReply;
    await moveTo(host, port);
    return identify();
  }

  async function add(element: string): Promise<WriteOutcome> {
    const [reply] = await send([['sadd', key, element]]).catch((error: unknown) => [error]);
    return typeof reply === 'number' ? { outcome: 'acked' } : classifyRedisWriteError(reply);
  }

  /**
   * Tests a write. MOVED is classified as read-only, but a master also sends it for a slot that it gave away. So the
   * node's role decides.
   */
  async function probe(): Promise<WriteOutcome> {
    const result = await add(placeholderElement);
    if (result.outcome !== 'failed' || !result.readOnly) return result;

    const [info] = await send([['info', 'replication']]).catch(ignoreError('ask a node for its role', []));
    return { ...result, readOnly: parseInfoReply(stringOrEmpty(info)).get('role') !== 'master' };
  }

  return {
    send,
    identify,
    write: add,
    probe,
    heldBack: () => current?.client.heldBack?.(),
    isDead: () => current?.client.isDead?.() ?? false,
    close() {
      isClosed = true;
      current?.client.close();
    },
  };
}

/** Uses a new connection and closes it afterwards. `runId` selects the key of the test writes. @throws StackError */
export async function withConnection<T>(
  directory: ServerDirectory,
  server: string,
  runId: string,
  use: (connection: RedisRouteConnection) => Promise<T>,
  timeoutMs = ledgerRequestTimeoutMs,
): Promise<T> {
  const connection = openRedisRouteConnection(directory, server, ledgerKeyOf(runId));
  return awaitReply(use(connection), server, timeoutMs).finally(connection.close);
}

/** @throws StackError */
export async function awaitReply<T>(reply: Promise<T>, server: string, timeoutMs = ledgerRequestTimeoutMs): Promise<T> {
  try {
    return await withRequestTimeout(reply, timeoutMs, server);
  } catch (error) {
    throw translateRedisError(error, server) ?? error;
  }
}

/** An ACL may forbid any of these, and CLIENT INFO needs Redis 6.2, so every field is optional. */
const identityCommands: readonly RedisCommand[] = [
  ['info', 'server'],
  ['info', 'replication'],
  ['client', 'info'],
];

function parseIdentity(replies: readonly unknown[], { member }: MemberAccess, isDiscovered: boolean): ServerIdentity {
  const [server, replication, client = ''] = replies.map(stringOrEmpty);
  const info = parseInfoReply(`${server}\r\n${replication}`);
  const address = /\bladdr=(\S+)/.exec(client)?.[1];
  const uptime = info.get('uptime_in_seconds');

  return {
    name: isDiscovered ? member.name : (address ?? member.name),
    instance: info.get('run_id') ?? null,
    // The uptime is a difference of whole seconds, so it may be one too high.
    uptimeMs: uptime === undefined ? null : 1000 * (Number(uptime) - 1),
    isWritable: info.get('role') !== 'slave',
  };
}
