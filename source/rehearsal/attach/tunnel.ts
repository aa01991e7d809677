/**
 * Carries any number of sockets over the one channel between paws-top and its agent, the program that runs in the
 * client's network. Each side calls the other's `TunnelFunctions`. A call of `writeSocket` is answered only once the
 * reading end wants more data, which bounds the memory in use.
 */
import { Duplex } from 'node:stream';
import { ignoreError } from '../../base/debug.ts';
import type { Call } from './channel.ts';

export type TunnelFunctions = {
  /** `data` is in Base64, and null at the end. */
  writeSocket(chunk: { readonly id: number; readonly data: string | null }): Promise<void> | undefined;
  closeSocket(id: number): void;
};

/** One end of a tunnelled socket. What is written to it is read from the end with the same id. */
class TunnelSocket extends Duplex {
  readonly #id: number;
  readonly #call: Call<TunnelFunctions>;
  #onWantsMore = (): void => {};

  constructor(id: number, call: Call<TunnelFunctions>) {
    super();
    this.#id = id;
    this.#call = call;
  }

  receive(data: string | null): Promise<void> {
    return new Promise((resolve) => {
      this.#onWantsMore = resolve;
      const hasRoom = this.push(data, 'base64');
      if (hasRoom || data === null) resolve();
    });
  }

  /** What has arrived can still be read. */
  closeAfterReading(): void {
    if (this.readableEnded) this.destroy();
    else this.once('end', () => this.destroy()).push(null);
  }

  // The next three methods stand in for those of net.Socket that the relay calls (`RelaySocket`).
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  resetAndDestroy(): this {
    return this.destroy();
  }

  setTimeout(ms: number, onTimeout: () => void): this {
    const timer = setTimeout(onTimeout, ms).unref();
    return this.once('close', () => clearTimeout(timer));
  }

  override _read(): void {
    this.#onWantsMore();
  }

  override _writev(chunks: readonly { chunk: Buffer }[], done: (error?: Error) => void): void {
    const data = Buffer.concat(chunks.map(({ chunk }) => chunk)).toString('base64');
    this.#call('writeSocket', { id: this.#id, data }).then(() => done(), done);
  }

  override _final(done: (error?: Error) => void): void {
    this.#call('writeSocket', { id: this.#id, data: null }).then(() => done(), done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#onWantsMore();
    this.#call('closeSocket', this.#id).catch(ignoreError('close a tunnelled socket'));
    done(error);
  }
}

export type Tunnel = ReturnType<typeof createTunnel>;

/**
 * `getCall` returns the channel's function for calling the other side. It is a getter because the channel is created
 * later, from this tunnel's `functions`.
 */
export function createTunnel(getCall: () => Call<TunnelFunctions>) {
  const sockets = new Map<number, TunnelSocket>();
  const functions: TunnelFunctions = {
    writeSocket: ({ id, data }) => sockets.get(id)?.receive(data),
    closeSocket: (id) => sockets.get(id)?.closeAfterReading(),
  };
  return {
    functions,
    open(id: number): TunnelSocket {
      const socket = new TunnelSocket(id, getCall());
      sockets.set(id, socket);
      return socket.on('error', ignoreError('use a tunnelled socket')).on('close', () => sockets.delete(id));
    },
    close(): void {
      for (const socket of sockets.values()) socket.destroy();
    },
  };
}
