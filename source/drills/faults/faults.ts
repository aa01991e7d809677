import { StackError } from '../../base/errors.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Orchestrator } from '../../platform/orchestrator.ts';
import type { Platform } from '../../platform/platform.ts';
import { requireCapability } from '../../platform/platform.ts';
import { clearNetworkRulesScript, partitionScript } from '../../systems/kit/drills/network-rules.ts';
import type { DrillTarget, Fault, UndoStep } from '../../systems/kit/drills/types.ts';
import { faultedHostOf, prepareHostPartition } from './fault-host.ts';
import { injectNetworkFault, needsNettoolsImage, networkFaultScript, partitionPeersOf } from './fault-network.ts';

type RequestFault = {
  run(target: DrillTarget): Promise<unknown>;
  undo?(target: DrillTarget): Promise<readonly UndoStep[]>;
};

export type FaultContext = {
  readonly engine: Platform;
  readonly project: string;
  /** All members that a partition could separate the target from. */
  readonly access: readonly Pick<MemberAccess, 'member'>[];
  /** The IDs of all containers that the drill targets. */
  readonly targetIds?: readonly string[];
  /** The time after which an orchestrator undoes the fault by itself. */
  readonly maxMs?: number;
  /** The faults that are injected by sending a request to a system, keyed by fault kind. */
  readonly requests: Readonly<Record<string, RequestFault>>;
};

export type PreparedFault = {
  /** Computed before the fault is injected, so that it can be written to the journal first. */
  readonly undo: readonly UndoStep[];
  /**
   * Injects the fault. `at` (epoch ms) is when a network fault or crash took effect, by the engine's clock. For other
   * faults it is the time just before the call; the engine's event gives the exact time of a container fault. Throws
   * StackError, in which case `undo` reverts any partial effect. An orchestrator adds `confirmed`, which rejects unless
   * the fault is seen to take effect.
   */
  inject(): Promise<{ readonly at: number; readonly confirmed?: Promise<void> }>;
};

/** Prepares a fault and its undo without changing anything. @throws StackError `precondition` if it is impossible now */
export async function prepareFault(fault: Fault, target: DrillTarget, context: FaultContext): Promise<PreparedFault> {
  const { engine } = context;
  const { name, containerId: container } = target;
  const request = context.requests[fault.kind];
  if (request !== undefined) {
    return { undo: (await request.undo?.(target)) ?? [], inject: () => timed(() => request.run(target)) };
  }
  const control = requireCapability(engine, 'control');
  const state = (await engine.inspect(container))?.container.state ?? 'missing';
  if (state !== 'running')
    throw new StackError('precondition.container-not-running', `${name} is not running (${state})`);
  if (engine.orchestrator !== undefined) return prepareThroughOrchestrator(engine.orchestrator, fault, target, context);
  const refusal = engine.refusal?.(container, fault.kind);
  if (refusal != null) throw new StackError('precondition.swarm-unsupported', refusal);
  const host = faultedHostOf(fault);
  if (host !== null) return prepareHostPartition(host, target, context);
  if (needsNettoolsImage(fault)) {
    const members = context.access.map(({ member }) => member);
    const script = networkFaultScript(fault, target, await engine.list(), members);
    return {
      undo: [{ op: 'clear-network', container, name }],
      inject: async () => ({ at: await injectNetworkFault(control, script, target, context.project) }),
    };
  }
  const undo: readonly UndoStep[] = [{ op: 'start', container, name }];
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
      const networks = await control.networksOf(container);
      if (networks.length === 0)
        throw new StackError('precondition.no-own-network', `cannot isolate ${name}: it has no network of its own`);
      const leave = async () => {
        for (const { network } of networks) await control.disconnect(container, network);
      };
      return { undo: [{ op: 'connect', container, name, networks }], inject: () => timed(leave) };
    }
    default:
      throw new StackError('precondition.unknown-fault', `unknown fault "${fault.kind}"`);
  }
}

const defaultMaxMs = 120_000;

async function prepareThroughOrchestrator(
  orchestrator: Orchestrator,
  fault: Fault,
  target: DrillTarget,
  { engine, access, maxMs = defaultMaxMs, targetIds = [] }: FaultContext,
): Promise<PreparedFault> {
  const members = access.map(({ member }) => member);
  const partition = fault.kind === 'partition' && {
    peers: partitionPeersOf(fault, target, await engine.list(), members).map(({ address }) => address),
    includesApi: fault.from === 'all',
    installScript: (addresses: readonly string[]) =>
      partitionScript(addresses.map((address) => ({ address, mac: null }))),
    removeScript: clearNetworkRulesScript,
  };
  const request = {
    kind: fault.kind,
    containerId: target.containerId,
    maxMs,
    hostTargets: targetIds,
    ...(partition && { partition }),
  };
  const { undo: data, inject } = await orchestrator.prepareFault(request);
  return { undo: data === null ? [] : [{ op: 'orchestrator', name: target.name, data }], inject };
}

async function timed(run: () => Promise<unknown>): Promise<{ at: number }> {
  const at = Date.now();
  const result = await run();
  return { at: hasTimestamp(result) ? result.at : at };
}

/** Whether an injection's result includes the exact time at which the fault took effect. */
const hasTimestamp = (result: unknown): result is { readonly at: number } =>
  typeof result === 'object' && result !== null && 'at' in result && typeof result.at === 'number';
