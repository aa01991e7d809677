/**
 * Knows which tunnels are failing. A tunnel's client sees only a closed or silent connection, as it would if the server
 * were down, so whoever judges the server must ask here. Tunnels are known by their local ports.
 */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { debug } from '../base/debug.ts';
import { type StackError, toProblem } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import { reportIfBug } from '../base/internal-errors.ts';
import { latencyMultiplier } from '../base/timeout-multiplier.ts';

/** A tunnel normally opens in 50 to 150 ms. A client that leaves sooner than this has not timed out. */
const slowOpenMs = 600;
const checkIntervalMs = 1_000;

const healthByPort = new Map<number, TunnelHealth>();

export const findTunnelHealth = (port: number): TunnelHealth | undefined => healthByPort.get(port);

type TunnelOptions = {
  readonly port: number;
  /** Names the tunnel in messages, such as `the port-forward`. */
  readonly name: string;
  /** Opens one connection without a client. It calls `failToOpen` and returns false if the platform fails. */
  check(): Promise<boolean>;
};

export class TunnelHealth {
  /** Why the tunnel does not work; null if it does. It stays until a check succeeds. */
  failure: string | null = null;
  /** How often the platform has failed to open a connection. A slow one that still opens does not count. */
  failedOpenCount = 0;

  readonly #options: TunnelOptions;
  /** When each client began to wait for its connection, in monotonic ms. */
  readonly #waitingSince = new Map<Socket, number>();

  constructor(options: TunnelOptions) {
    this.#options = options;
    healthByPort.set(options.port, this);
  }

  /** Notes that a client waits for the platform, until `endWait` is called or the client leaves. */
  beginWait(client: Socket): void {
    this.#waitingSince.set(client, performance.now());
    client.once('close', () => {
      if (this.#isOverdue(client)) this.#fail(this.failure ?? this.#describeDelay());
      this.endWait(client);
    });
  }

  endWait(client: Socket): void {
    this.#waitingSince.delete(client);
  }

  /** Explains a timeout that a client has just met, before its departure has arrived here; null if nothing waits. */
  findDelay(): string | null {
    return [...this.#waitingSince.keys()].some((client) => this.#isOverdue(client)) ? this.#describeDelay() : null;
  }

  /** Call this, or `breakOff`, before the client's connection is closed. */
  failToOpen(error: StackError): void {
    this.failedOpenCount += 1;
    this.#fail(`${this.#options.name} failed: ${error.message}`);
  }

  breakOff(): void {
    this.#fail(`${this.#options.name} broke off`);
  }

  close(): void {
    if (this.#isOpen()) healthByPort.delete(this.#options.port);
  }

  #isOpen(): boolean {
    return healthByPort.get(this.#options.port) === this;
  }

  #isOverdue(client: Socket): boolean {
    const since = this.#waitingSince.get(client);
    return since !== undefined && performance.now() - since > slowOpenMs * latencyMultiplier();
  }

  #describeDelay(): string {
    return `${this.#options.name} did not open in time`;
  }

  #fail(why: string): void {
    debug?.writeIfNew('route', `local port ${this.#options.port}: ${why}`);
    const isChecking = this.failure !== null;
    this.failure = sanitizeLine(why);
    if (!isChecking) void this.#checkUntilWorking();
  }

  /** Clients keep away from a failing tunnel, so none of them would find out that it works again. */
  async #checkUntilWorking(): Promise<void> {
    do await sleep(checkIntervalMs, undefined, { ref: false });
    while (this.#isOpen() && !(await this.#check()));
    this.failure = null;
  }

  async #check(): Promise<boolean> {
    try {
      return await this.#options.check();
    } catch (error) {
      reportIfBug('check a tunnel', error);
      this.failure = sanitizeLine(`${this.#options.name} failed: ${toProblem(error).message}`);
      return false;
    }
  }
}
