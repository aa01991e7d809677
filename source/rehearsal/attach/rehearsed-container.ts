/**
 * A client's container during a rehearsal. Its *agent* is the part of paws-top that runs in the client's network
 * namespace, and leads its connections to the relay. The container gets a new agent whenever it is restarted.
 */

import { createOutputTail } from '../../application/workload/output.ts';
import { ignoreError } from '../../base/debug.ts';
import { errorCodeOf, fallbackOnStackError, StackError } from '../../base/errors.ts';
import { waitUntil, withTimeout } from '../../base/wait.ts';
import type { ContainerEvent } from '../../platform/container.ts';
import { readLogLines } from '../../platform/log-lines.ts';
import type { AttachContext, AttachTarget } from './plan.ts';
import type { AttachedRelays } from './relays.ts';
import { renewConnections } from './renew.ts';
import { listRoutes } from './servers.ts';
import { type Agent, drainTimeoutMs, startAgent } from './start-agent.ts';

/** How long the engine may take to report an exit. */
const exitReportMs = 2_000;
/** Node.js prints hundreds of lines after an error of node-postgres. */
const searchedLogLines = 1_000;
const shownLogLines = 20;

type Options = {
  readonly context: AttachContext;
  readonly target: AttachTarget;
  readonly relays: AttachedRelays;
  readonly signal: AbortSignal;
  /** The agent has ended although its client has not, so further results would say nothing about the client. */
  onRelayLost(error: StackError): void;
};

export class RehearsedContainer {
  /** Set from the client's exit until `restart`, even if its restart policy has started it again. */
  exit: { readonly why: string; readonly output: readonly string[] } | null = null;
  readonly #options: Options;
  #agent: Agent | null = null;
  /** After the agent has ended, this waits to see whether the client's exit was the cause. */
  #explainingEnd: Promise<void> = Promise.resolve();

  constructor(options: Options) {
    this.#options = options;
  }

  /**
   * Starts the agent and *renews* the client's connections: it resets them, so that they are reopened through the
   * relay. A client that exits because of that is restarted. Otherwise, an error of the renewal is thrown.
   */
  async attach(): Promise<void> {
    const { target, signal } = this.#options;
    const { call } = await this.#startAgent();
    const renewal = renewConnections(call, target.servers, signal);
    await renewal.catch(fallbackOnStackError(null));
    const hasExited = (await this.#waitForExit()) || (await target.prepared.hasApplicationExited());
    await (hasExited ? this.restart() : renewal);
  }

  async restart(): Promise<void> {
    const { prepared } = this.#options.target;
    await this.#closeAgent();
    await prepared.restartClient(async () => {
      const { call } = await this.#startAgent();
      this.exit = null;
      await call('renew', { busy: [], minQuietMs: 0 }); // spares no connection
    });
  }

  /** Lets the client's open transactions end, and then closes the agent. */
  async release(): Promise<void> {
    const draining = this.#agent?.call('drain').catch(fallbackOnStackError(undefined));
    if (draining !== undefined) await withTimeout(draining, drainTimeoutMs, () => {});
    await this.#closeAgent();
  }

  async #closeAgent(): Promise<void> {
    await this.#explainingEnd;
    this.#agent?.close();
    this.#agent = null;
  }

  async handleEvent({ containerId, type, exitCode }: ContainerEvent): Promise<void> {
    const { plan } = this.#options.target;
    if (containerId !== plan.containerId || type !== 'exited' || this.#agent === null) return;
    await this.#noteExit(`exited with ${exitCode ?? 'an unknown code'}`);
  }

  async #noteExit(what: string): Promise<void> {
    const output = await this.#readLog().catch(ignoreError('read the log of a client', []));
    this.exit ??= { why: `${what} (${this.#options.target.plan.client})`, output };
  }

  async #watchApplication({ ended }: Agent): Promise<void> {
    const watching = new AbortController();
    void ended.then(() => watching.abort());
    const hasExited = await this.#options.target.prepared.waitForApplicationExit(watching.signal);
    if (hasExited) await this.#noteExit('exited while its container kept running');
  }

  async #startAgent(): Promise<Agent> {
    const { context, target, relays, onRelayLost } = this.#options;
    const agent = await startAgent(context.agentFile, target.prepared, relays);
    this.#agent = agent;
    this.#watchApplication(agent).catch(onRelayLost);
    void agent.ended.then((reason) => {
      if (this.#agent !== agent) return;
      const report = () => onRelayLost(new StackError(errorCodeOf(reason), reason.message));
      // An agent that refuses the client has caused any exit itself, so its error is reported without waiting for one.
      if (reason.kind === 'precondition') return report();
      this.#explainingEnd = this.#waitForExit().then((hasExited) => (hasExited ? undefined : report()));
    });
    await agent.call('redirect', listRoutes(target.servers));
    return agent;
  }

  #waitForExit(): Promise<boolean> {
    return waitUntil(() => this.exit !== null, { intervalMs: 20, timeoutMs: exitReportMs });
  }

  async #readLog(): Promise<readonly string[]> {
    const { context, target } = this.#options;
    const log = { platform: context.platform, id: target.plan.containerId };
    const lines = await readLogLines(log, { tail: searchedLogLines });
    const tail = createOutputTail();
    for (const { text } of lines) tail.add(`${text}\n`);
    return tail.read(target.details.env, [], shownLogLines);
  }
}
