import { connect, type Socket } from 'node:net';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { Channel, credentials } from '@grpc/grpc-js';
import { isTunnel } from '../../../base/topology.ts';
import type { TlsSetting } from '../../../model/access.ts';
import type { Endpoint } from '../../../platform/platform.ts';
import { checkMemberCertificate, memberTlsOptions } from '../../clients/tls.ts';

export type ManagedGrpcChannel = {
  readonly channel: Channel;
  /** The original TLS handshake error (grpc-js keeps only its text); null if the handshake did not fail. */
  handshakeError(): unknown;
  isDead(): boolean;
  close(): void;
};

/**
 * Opens a gRPC channel and tracks its sockets so that we can destroy them. grpc-js leaves a hung handshake open forever
 * and would hand the hung connection from its pool to the next client.
 */
export function openGrpcChannel(endpoint: Endpoint, tls: TlsSetting): ManagedGrpcChannel {
  const sockets = new Set<Socket>();
  let isClosed = false;
  let hasLostSocket = false;
  let handshakeError: unknown = null;

  const trackSocket = (socket: Socket) => {
    if (isClosed) socket.destroy();
    sockets.add(socket);
    socket.once('close', () => {
      sockets.delete(socket);
      hasLostSocket = true;
    });
  };

  const host = endpoint.host.includes(':') ? `[${endpoint.host}]` : endpoint.host;
  const channelCredentials = credentials.createInsecure();
  // grpc-js passes each new socket to this internal hook, so this is where we track it and add TLS ourselves.
  const create = channelCredentials._createSecureConnector.bind(channelCredentials);
  channelCredentials._createSecureConnector = (...args) => ({
    ...create(...args),
    // Without this, grpc-js reconnects once more after the channel is closed.
    waitForReady: () => (isClosed ? Promise.reject(new Error('closed')) : Promise.resolve()),
    async connect(socket) {
      trackSocket(socket);
      if (!tls) return { socket, secure: false };

      const secured = await handshake(socket, endpoint, tls, trackSocket).catch((error: unknown) => {
        handshakeError = error;
        throw error;
      });
      return { socket: secured, secure: true };
    },
  });

  const channel = new Channel(`${host}:${endpoint.port}`, channelCredentials, {
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_retries': 0,
    'grpc.enable_channelz': 0,
    'grpc.enable_http_proxy': 0,
  });

  return {
    channel,
    handshakeError: () => handshakeError,
    isDead: () => hasLostSocket,
    close() {
      isClosed = true;
      channel.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function handshake(
  plain: Socket,
  endpoint: Endpoint,
  tls: TlsSetting,
  track: (socket: Socket) => void,
): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const options = { socket: plain, ALPNProtocols: ['h2'], ...memberTlsOptions(tls, endpoint) };
    const socket = connectTls(options, () => {
      checkMemberCertificate(socket, endpoint).then(
        () => resolve(socket),
        (error: Error) => socket.destroy(error),
      );
    });
    track(socket);
    socket.once('error', reject);
    socket.once('close', () => reject(new Error('connection closed during the TLS handshake')));
  });
}

/**
 * Tests the TCP connection before a channel is opened: a connect that hangs inside grpc-js cannot be cancelled, and a
 * member that is down needs no gRPC at all. Tunnels are skipped, since their listener is ours and always accepts.
 */
export function checkTcpReachable(endpoint: Endpoint, signal: AbortSignal): Promise<void> {
  if (isTunnel(endpoint.via)) return Promise.resolve();
  return new Promise((resolve, reject) => {
    const socket = connect({ host: endpoint.host, port: endpoint.port, signal });
    socket.once('error', reject);
    socket.once('connect', () => {
      socket.destroy();
      resolve();
    });
  });
}
