/** Follows the failures of one tunnel, and checks it until it works again. */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { debug } from '../base/debug.ts';
import { type StackError, toProblem } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import { reportIfBug } from '../base/internal-errors.ts';
import { latencyMultiplier } from '../base/timeout-multiplier.ts';
import { type TunnelHealth, tunnelHealthByPort } from './platform.ts';

/** A tunnel normally opens in 50 to 150 ms. A client that leaves sooner than this has not timed out. */
const slowOpenMs = 600;
const checkIntervalMs = 1_000;

type TunnelOptions = {
  readonly port: number;
  /** Names the tunnel in messages, such as `the port-forward`. */
  readonly name: string;
  /** Opens one connection without a client. It calls `failToOpen` and returns false if the platform fails. */
  check(): Promise<boolean>;
};

export class TunnelHealthTracker implements TunnelHealth {
  failure: string | null = null;
  failedOpenCount = 0;

  readonly #options: TunnelOptions;
  /** When each client began to wait for its connection, in monotonic ms. */
  readonly #waitingSince = new Map<Socket, number>();

  constructor(options: TunnelOptions) {
    this.#options = options;
    tunnelHealthByPort.set(options.port, this);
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

  findDelay(): string | null {
    return [...this.#waitingSince.keys()].some((client) => this.#isOverdue(client)) ? this.#describeDelay() : null;
  }

  /** Call this, or `breakOff`, before the client's connection is closed. */
  failToOpen(error: StackError): void {
    this.failedOpenCount += 1;
    this.#fail(`${this.#options.name} failed: ${error.message}`);
  }

  /** Records that a connection broke after it had opened. */
  breakOff(): void {
    this.#fail(`${this.#options.name} broke off`);
  }

  close(): void {
    if (this.#isOpen()) tunnelHealthByPort.delete(this.#options.port);
  }

  #isOpen(): boolean {
    return tunnelHealthByPort.get(this.#options.port) === this;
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

  /** Tests the tunnel until it works. Clients avoid a failing tunnel, so they would never notice its recovery. */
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
