/** What a system provides so that a relay can take over the connections of a running client. */
import type { Socket } from 'node:net';
import type { ClientLogin } from './attach-support.ts';
import type { HostAndPort, RelayTarget } from './types.ts';

/** How a client's connection began: in plain text with a login, with a TLS handshake, or not at all because it `left`. */
export type Greeting = { readonly kind: 'plain'; readonly login: ClientLogin } | { readonly kind: 'left' | 'tls' };

export type ProtocolReader = Pick<RelayTarget, 'startSession' | 'describe'>;

/** A system's protocol code. It also runs in the relay's helper container, on Node.js 20 and without any client library. */
export type AttachedProtocol = {
  /**
   * Reads how the client begins. It leaves the socket paused, and the client's first request unread. If the client asks
   * for encryption first, as in PostgreSQL's protocol, it declines that and calls `onTlsDeclined`.
   */
  greet(client: Socket, onTlsDeclined: () => void): Promise<Greeting>;
  /** Connects without logging in. `onSocket` receives each new socket at once. */
  connect(server: HostAndPort, asksForTls: boolean, onSocket: (socket: Socket) => void): Promise<Socket>;
  /** Returns the server's words if its first answer rejects the kind of connection, as opposed to a password. */
  readRejection?(answer: Buffer): string | null;
  /** `facts` is the result of `AttachSupport.readFacts`, or null if no member has answered. */
  createReader(facts: unknown): ProtocolReader;
};

/** The first byte of a TLS connection (RFC 8446, section 5.1). */
export const tlsHandshakeByte = 22;

/** Returns what has arrived, once that is at least `minBytes`, and leaves it unread. Null if the socket ends first. */
export function peek(socket: Socket, minBytes: number): Promise<Buffer | null> {
  if (!socket.readable) return Promise.resolve(null);
  return new Promise((resolve) => {
    let received = Buffer.alloc(0);
    const onEnd = (): void => resolve(null);
    function onData(chunk: Buffer): void {
      received = Buffer.concat([received, chunk]);
      if (received.length < minBytes) return;
      socket.pause().off('data', onData).off('end', onEnd).off('close', onEnd);
      socket.unshift(received);
      resolve(received);
    }
    socket.on('data', onData).on('end', onEnd).on('close', onEnd).resume();
  });
}
