import { StackError } from '../../base/errors.ts';
import type { Access, Engine, NetworkSettings } from '../../engine/types.ts';
import type { DrillTarget, Fault, Undo } from '../../systems/kit/drills/types.ts';
import { partitionedHostOf, prepareHostPartition } from './fault-host.ts';
import { changesNetwork, injectNetwork, networkScript } from './fault-network.ts';

type RequestFault = {
  run(target: DrillTarget): Promise<unknown>;
  undo?(target: DrillTarget): Promise<readonly Undo[]>;
};

export type FaultContext = {
  readonly engine: Engine;
  readonly project: string;
  /** All members that a partition could separate the target from. */
  readonly access: readonly Pick<Access, 'member'>[];
  /** The faults that are requests to the systems themselves, by fault kind. */
  readonly requests: Readonly<Record<string, RequestFault>>;
};

export type PreparedFault = {
  /** Computed before the fault is injected, so that it can be written to the journal first. */
  readonly undo: readonly Undo[];
  /**
   * Injects the fault. `at` (epoch ms) is when a network fault or crash took effect, by the engine's clock. For other
   * faults it is the time just before the call; the engine's event gives the exact time of a container fault. Throws
   * StackError, in which case `undo` reverts any partial effect.
   */
  inject(): Promise<{ readonly at: number }>;
};

/**
 * Collects what is needed to inject and undo a fault, without changing anything. Throws StackError `precondition` if
 * the fault is not possible now: the container is not running, has no network of its own, or has no peers.
 */
export async function prepareFault(fault: Fault, target: DrillTarget, context: FaultContext): Promise<PreparedFault> {
  const { engine } = context;
  const { control } = engine;
  const { name, containerId: container } = target;
  const request = context.requests[fault.kind];
  if (request !== undefined) {
    return { undo: (await request.undo?.(target)) ?? [], inject: () => timed(() => request.run(target)) };
  }
  await requireRunning(engine, target);
  const refusal = engine.swarm?.refusal(container, fault.kind);
  if (refusal != null) throw new StackError('precondition', refusal);
  const host = partitionedHostOf(fault);
  if (host !== null) return prepareHostPartition(host, target, context);
  if (changesNetwork(fault)) {
    const members = context.access.map(({ member }) => member);
    const script = networkScript(fault, target, await engine.list(), members);
    return {
      undo: [{ op: 'clear-network', container, name }],
      inject: async () => ({ at: await injectNetwork(control, script, target, context.project) }),
    };
  }
  const undo: readonly Undo[] = [{ op: 'start', container, name }];
  switch (fault.kind) {
    case 'kill':
    case 'stop':
    case 'restart': {
      const { kind } = fault;
      return { undo, inject: () => timed(() => control[kind](container)) };
    }
    case 'pause':
      return { undo: [{ op: 'unpause', container, name }], inject: () => timed(() => control.pause(container)) };
    case 'isolate': {
      const networks = await networksToLeave(engine, target);
      const leave = async () => {
        for (const { network } of networks) await control.disconnect(container, network);
      };
      return { undo: [{ op: 'connect', container, name, networks }], inject: () => timed(leave) };
    }
    default:
      throw new StackError('precondition', `nobody here knows how to ${fault.kind}`);
  }
}

async function timed(run: () => Promise<unknown>): Promise<{ at: number }> {
  const at = Date.now();
  const result = await run();
  return { at: hasTimestamp(result) ? result.at : at };
}

/** An action may return a more accurate time of its own. */
const hasTimestamp = (result: unknown): result is { readonly at: number } =>
  typeof result === 'object' && result !== null && 'at' in result && typeof result.at === 'number';

async function requireRunning(engine: Engine, { name, containerId }: DrillTarget): Promise<void> {
  const state = (await engine.inspect(containerId))?.container.state ?? 'missing';
  if (state !== 'running') throw new StackError('precondition', `${name} does not run (${state})`);
}

async function networksToLeave(
  engine: Engine,
  { name, containerId }: DrillTarget,
): Promise<readonly NetworkSettings[]> {
  const networks = await engine.control.networksOf(containerId);
  if (networks.length === 0) throw new StackError('precondition', `${name} has no network that it could be taken off`);
  return networks;
}
