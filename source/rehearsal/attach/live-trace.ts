/** Attaches a relay to one client, and follows its statements until it is detached or the client fails. */

import { fallbackOnStackError, StackError, toProblem } from '../../base/errors.ts';
import { plural } from '../../base/format.ts';
import { pause, withTimeout } from '../../base/wait.ts';
import type { RelayFault } from '../../model/drills/rehearsal.ts';
import type { ObservedRequest } from '../rows/types.ts';
import { maxBatchStatements } from './agent-types.ts';
import { journalAttachments } from './journal.ts';
import { addRows, LiveRows } from './live-rows.ts';
import type { AttachContext, AttachTarget } from './plan.ts';
import { renewConnections } from './renew.ts';
import { listRoutes, listServers } from './servers.ts';
import { type Agent, drainTimeoutMs, startAgent } from './start-agent.ts';
import type { ArmedCut, LiveStatement, LiveTrace, TraceListener } from './types.ts';

const batchIntervalMs = 100;
const exitHint = 'if a lost connection made it exit, its log says why';

/** Leaves nothing behind if it fails. @throws StackError */
export async function startLiveTrace(
  context: AttachContext,
  target: AttachTarget,
  listener: TraceListener,
  signal: AbortSignal,
): Promise<LiveTrace> {
  const { project, plan, servers } = target;
  const { onStep } = listener;
  await target.attacher.setUp({ project, env: context.env, onStep, signal });
  onStep(`attaching to ${plan.client}`);
  const facts = await target.readFacts();
  signal.throwIfAborted();

  const undo = await journalAttachments(context, project, [target], onStep);
  let agent: Agent | undefined;
  try {
    agent = await startAgent(context.agentFile, target.prepared);
    await agent.call('startTrace', facts);
    await agent.call('redirect', listRoutes(servers));
    onStep('renewing its open connections');
    await renewConnections(agent.call, servers, signal);
    const lingering = await agent.call('countLingering');
    if (lingering > 0)
      onStep(`this kernel cannot close ${plural(lingering, 'idle connection')}; each fails at its next use`);
    const trace = new AttachedTrace({ context, target, listener, agent, undo });
    await trace.catchUpWithRows(signal);
    return trace;
  } catch (error) {
    const reason = await preferClientExit(context, target, error);
    agent?.close();
    await undo();
    throw reason;
  }
}

async function findClientExit(
  { platform }: AttachContext,
  { plan, details }: AttachTarget,
): Promise<StackError | null> {
  const current = await platform.inspect(plan.containerId);
  if (current?.container.startedAt === details.container.startedAt) return null;
  const exitCode = current?.container.exitCode ?? null;
  const what = exitCode === null ? 'was restarted or removed' : `has exited with code ${exitCode}`;
  return new StackError('not-running.client-exited', `${plan.client} ${what}; ${exitHint}`);
}

/** The agent ends when its client does, and cannot tell why. So the client's exit is the better error to report. */
async function preferClientExit(context: AttachContext, target: AttachTarget, error: unknown): Promise<unknown> {
  if (!(error instanceof StackError) || error.kind !== 'closed') return error;
  return (await findClientExit(context, target).catch(fallbackOnStackError(null))) ?? error;
}

type Parts = Readonly<{
  context: AttachContext;
  target: AttachTarget;
  listener: TraceListener;
  agent: Agent;
  undo: () => Promise<void>;
}>;

class AttachedTrace implements LiveTrace {
  readonly #parts: Parts;
  readonly #rows: readonly LiveRows[];
  readonly #ending = new AbortController();
  readonly #following: Promise<void>;
  #detaching: Promise<void> | null = null;
  /** The armed cut and the held fault that the listener last heard of, as JSON. */
  #lastState = '';
  /** A statement has been committed through the relay, which shows that the client has reconnected. */
  #hasClientWorked = false;

  constructor(parts: Parts) {
    this.#parts = parts;
    const { target, listener } = parts;
    const systems = new Set(listener.readsRows ? target.servers.map(({ system }) => system) : []);
    this.#rows = [...systems].map((system) => new LiveRows(system, () => target.findRowSource(system)));
    for (const rows of this.#rows) rows.follow(this.#ending.signal).catch((error: unknown) => this.#detachAfter(error));
    this.#following = this.#followStatements().catch((error: unknown) => void this.#detachAfter(error));
    this.#watchContainers().catch((error: unknown) => this.#detachAfter(error));
    this.#watchApplication().catch((error: unknown) => this.#detachAfter(error));
  }

  async catchUpWithRows(signal = this.#ending.signal): Promise<void> {
    await Promise.all(this.#rows.map((rows) => rows.catchUp(signal)));
  }

  async armCut(cut: ArmedCut | null): Promise<void> {
    await this.catchUpWithRows();
    return this.#parts.agent.call('armCut', cut);
  }

  setFault(fault: RelayFault | null): Promise<void> {
    return this.#parts.agent.call('setFault', fault);
  }

  addRows(run: readonly LiveStatement[]): ObservedRequest {
    return addRows(this.#rows, run);
  }

  detach(): Promise<void> {
    this.#ending.abort();
    this.#detaching ??= withTimeout(this.#drain(), drainTimeoutMs, () => {})
      .catch(fallbackOnStackError(undefined))
      .finally(this.#parts.agent.close)
      .finally(() => this.#undo());
    return this.#detaching;
  }

  /** After a failure, as while the engine is away, the next `detach` tries again. */
  async #undo(): Promise<void> {
    try {
      await this.#parts.undo();
    } catch (error) {
      this.#detaching = null;
      throw error;
    }
  }

  async #drain(): Promise<void> {
    await this.#parts.agent.call('drain');
    await this.#following;
    await this.#deliverBatches();
  }

  async #detachAfter(error: unknown): Promise<void> {
    const { context, target, listener } = this.#parts;
    if (this.#ending.signal.aborted) return;
    this.#ending.abort();
    const reason = await preferClientExit(context, target, error);
    // If the undo fails, that error is reported instead of the reason for detaching.
    listener.onDetached(await this.detach().then(() => toProblem(reason), toProblem));
  }

  async #followStatements(): Promise<void> {
    const { signal } = this.#ending;
    while (!signal.aborted) {
      await this.#deliverBatches();
      await pause(batchIntervalMs, signal);
    }
  }

  async #deliverBatches(): Promise<void> {
    for (;;) {
      const batch = await this.#parts.agent.call('takeBatch');
      if (batch === undefined) return;
      const { statements, skipped, armed, fault } = batch;
      for (const rows of this.#rows) rows.add(statements);
      const state = JSON.stringify([armed, fault]);
      this.#hasClientWorked ||= statements.some(({ fate }) => fate === 'committed');
      if (statements.length > 0 || skipped > 0 || state !== this.#lastState) await this.#parts.listener.onBatch(batch);
      this.#lastState = state;
      if (statements.length < maxBatchStatements) return;
    }
  }

  /** Updates the routes when a member starts. Throws when the client exits, or turns unhealthy without reconnecting. */
  async #watchContainers(): Promise<void> {
    const { context, target } = this.#parts;
    const { client, containerId } = target.plan;
    for await (const event of context.platform.events(this.#ending.signal, () => {})) {
      if (event.containerId !== containerId) {
        const mayBeMember =
          event.project === target.project ||
          target.servers.some(({ access }) => access.member.container === event.name);
        if (event.type === 'started' && mayBeMember && !event.isOneOff)
          await this.#updateRoutes(event.name).catch(fallbackOnStackError(null));
        continue;
      }

      const exit = await findClientExit(context, target);
      if (exit !== null) throw exit;
      if (event.type === 'unhealthy' && !this.#hasClientWorked) {
        const message = `${client} has become unhealthy, and none of its statements has succeeded; it may not reconnect, so restart it`;
        throw new StackError('rejected.client-failed', message);
      }
    }
  }

  async #watchApplication(): Promise<void> {
    const { plan, prepared } = this.#parts.target;
    if (!(await prepared.waitForApplicationExit(this.#ending.signal))) return;
    throw new StackError('not-running.client-exited', `the application in ${plan.client} has exited; ${exitHint}`);
  }

  /** A member that starts may be new, or have another address. */
  async #updateRoutes(startedContainer: string): Promise<void> {
    const { context, target, agent } = this.#parts;
    const all = await context.platform.list([target.details.container.name, startedContainer]);
    const { access } = await context.discover(all);
    const servers = await listServers(target.details, access, all);
    const readable = servers.filter(({ system }) => target.servers.some((known) => known.system === system));
    await agent.call('redirect', listRoutes(readable));
    await renewConnections(agent.call, readable, this.#ending.signal);
  }
}
