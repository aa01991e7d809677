import { connect, type Socket } from 'node:net';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { Channel, credentials } from '@grpc/grpc-js';
import { isTunnel } from '../../../base/topology.ts';
import type { Endpoint, Tls } from '../../../engine/types.ts';
import { tlsOptions } from '../../kit/tls.ts';

export type HeldChannel = {
  readonly channel: Channel;
  /** Why the TLS handshake failed, of which grpc-js keeps only the text; null: it did not. */
  handshakeError(): unknown;
  isDead(): boolean;
  close(): void;
};

/**
 * A gRPC channel whose sockets we hold: grpc-js itself leaves a handshake that hangs open for ever, and would give the
 * next client the hung connection from its pool.
 */
export function openChannel(endpoint: Endpoint, tls: Tls): HeldChannel {
  const sockets = new Set<Socket>();
  let closed = false;
  let dead = false;
  let handshakeError: unknown = null;
  const hold = (socket: Socket) => {
    if (closed) socket.destroy();
    sockets.add(socket);
    socket.once('close', () => {
      sockets.delete(socket);
      dead = true;
    });
  };
  const host = endpoint.host.includes(':') ? `[${endpoint.host}]` : endpoint.host;
  const trust = credentials.createInsecure();
  const create = trust._createSecureConnector.bind(trust);
  trust._createSecureConnector = (...given) => ({
    ...create(...given),
    // grpc-js would connect once more after it was closed.
    waitForReady: () => (closed ? Promise.reject(new Error('closed')) : Promise.resolve()),
    async connect(socket) {
      hold(socket);
      if (!tls) return { socket, secure: false };
      const secured = await handshake(socket, endpoint, tls, hold).catch((error: unknown) => {
        handshakeError = error;
        throw error;
      });
      return { socket: secured, secure: true };
    },
  });
  const channel = new Channel(`${host}:${endpoint.port}`, trust, {
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_retries': 0,
    'grpc.enable_channelz': 0,
    'grpc.enable_http_proxy': 0,
  });

  return {
    channel,
    handshakeError: () => handshakeError,
    isDead: () => dead,
    close() {
      closed = true;
      channel.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function handshake(plain: Socket, endpoint: Endpoint, tls: Tls, hold: (socket: Socket) => void): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const socket = connectTls({ socket: plain, ALPNProtocols: ['h2'], ...tlsOptions(tls, endpoint) }, () =>
      resolve(socket),
    );
    hold(socket);
    socket.once('error', reject);
    socket.once('close', () => reject(new Error('closed during the TLS handshake')));
  });
}

/**
 * Knocks: resolves once TCP connects, rejects with the socket's own error. Before a channel is opened, because a connect
 * that hangs inside grpc-js cannot be ended, and because a member that is down then costs no gRPC at all. A tunnel's
 * listener is ours and always there, so it is not knocked at.
 */
export function knock(endpoint: Endpoint, signal: AbortSignal): Promise<void> {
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
