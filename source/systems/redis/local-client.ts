/** Gives redis-cli on this machine the connection that paws-top uses. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { connect } from 'node:tls';
import { withRequestTimeout } from '../../base/timeout.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Endpoint } from '../../platform/platform.ts';
import { noEndpointError, toSocketError } from '../clients/failures.ts';
import { checkMemberCertificate, memberTlsOptions } from '../clients/tls.ts';
import type { LocalClientContext, LocalClientSetup } from '../contract/actions/console.ts';

const handshakeTimeoutMs = 5_000;

/** @throws StackError if the member has no address, or fails the TLS verification */
export async function prepareRedisClient({ access, env, folder }: LocalClientContext): Promise<LocalClientSetup> {
  const { endpoint, credentials, member } = access;
  if (endpoint === null) throw noEndpointError(member.name);
  const login = credentials.username === null ? [] : ['--user', credentials.username];
  const clientEnv = { ...env, REDISCLI_AUTH: credentials.password ?? undefined, VALKEYCLI_AUTH: undefined };
  if (!access.tls) return { args: ['-h', endpoint.host, '-p', String(endpoint.port), ...login], env: clientEnv };

  const path = join(folder, 'redis');
  return { args: ['-s', path, ...login], env: clientEnv, close: await relayOverTls(path, access, endpoint) };
}

/**
 * redis-cli has no option to verify a host name, and may be built without TLS. So it gets a socket in a private folder,
 * and paws-top secures the connection. Returns the function that closes the socket.
 */
async function relayOverTls(path: string, { member, tls }: MemberAccess, endpoint: Endpoint): Promise<() => void> {
  const connectToMember = () =>
    connect({ host: endpoint.host, port: endpoint.port, ...memberTlsOptions(tls, endpoint) });

  // Try a handshake first, to report why it fails. redis-cli would see only a closed connection.
  const trial = connectToMember();
  try {
    await withRequestTimeout(once(trial, 'secureConnect'), handshakeTimeoutMs, member.name);
    await checkMemberCertificate(trial, endpoint);
  } catch (error) {
    throw toSocketError(member.name, error);
  } finally {
    trial.destroy();
  }

  const server = createServer((client) => {
    const secured = connectToMember();
    const close = (): void => {
      secured.destroy();
      client.destroy();
    };
    // Until the pipeline starts, nothing else listens for errors.
    for (const socket of [client, secured]) socket.on('error', close);
    checkMemberCertificate(secured, endpoint).then(() => pipeline(client, secured, client, close), close);
  });
  await once(server.listen(path), 'listening');
  return () => void server.close();
}
