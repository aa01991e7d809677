/** A "request fault" is one that a system causes itself when asked, such as a switchover. The platform injects all others. */
import { StackError } from '../../base/errors.ts';
import { systemsInDrillOrder } from '../../ledger/measured-systems.ts';
import type { PreparedFault } from '../../platform/faults/injector.ts';
import { traitsOf } from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillTarget, Fault, UndoStep } from '../../systems/contract/drills/types.ts';
import type { System, SystemRequestContext, SystemRequestFault } from '../../systems/system.ts';
import { systemByName, systems } from '../../systems/systems.ts';

/** Returns the names of all faults that are injected by sending a request to the system itself. */
export const requestFaultNames = (): readonly string[] =>
  systemsInDrillOrder().flatMap((system) => Object.keys(systemByName(system)?.requests ?? {}));

/** Looks up a request fault and the system that handles it; null if `name` is not a request fault. */
export function findRequestFault(
  name: string,
): { readonly system: string; readonly request: SystemRequestFault } | null {
  for (const [system, { requests }] of Object.entries<System>(systems)) {
    const request = requests?.[name];
    if (request !== undefined) return { system, request };
  }
  return null;
}

/** Returns the platform's fault that has the same effect as a request, for the guard and the predictions; otherwise the fault itself. */
export const asPlatformFault = (fault: Fault): Fault => findRequestFault(fault.kind)?.request.actsLike ?? fault;

/** Each request loads its dependencies only when it runs. @throws StackError `precondition` */
export async function prepareRequestFault(
  { kind }: Fault,
  target: DrillTarget,
  context: SystemRequestContext,
): Promise<PreparedFault<UndoStep>> {
  const request = findRequestFault(kind)?.request;
  if (request === undefined) throw new StackError('precondition.unknown-fault', `unknown fault "${kind}"`);

  const { platform } = context;
  // If the request has a `timestampClock`, its result says when it took effect, by our clock or the container engine's.
  // Otherwise the fault is dated from when the request was sent.
  let skewMs = 0;
  if (request.timestampClock === 'engine') {
    const host = platform.hosts?.of(target.containerId) ?? platform;
    const skew = await host.skew();
    skewMs = skew.ms;
  }

  return {
    undo: (await request.undo?.(target, context)) ?? [],
    async inject() {
      const requestedAt = Date.now();
      const answer = request.run(target, context);
      const injected = { at: requestedAt, source: 'paws-top', confirmed: answer.then(() => {}) };
      if (request.timestampClock === undefined) return injected;

      await injected.confirmed;
      const result = await answer;
      const at = hasTimestamp(result) ? result.at - skewMs : requestedAt;
      // Ignore a time that lies outside the request's duration. Its clock has an unknown skew, as on a Kubernetes node.
      return at >= requestedAt && at <= Date.now() ? { ...injected, at } : injected;
    },
  };
}

const hasTimestamp = (result: unknown): result is { readonly at: number } =>
  typeof result === 'object' && result !== null && 'at' in result && typeof result.at === 'number';

/** Whether a fault is injected through a member's container, and not by a request to its address. */
export function needsContainer({ kind }: Fault): boolean {
  const request = findRequestFault(kind)?.request;
  // A request that is timed by the engine's clock runs inside the container.
  return request === undefined || request.timestampClock === 'engine';
}

/** Whether the fault strikes without warning, so that the system has to notice it and fail over by itself. */
export function isUnplannedFault(kind: string): boolean {
  const request = findRequestFault(kind)?.request;
  if (request !== undefined) return request.movesLeader === undefined;
  const peersSee = traitsOf({ kind })?.peersSee;
  return peersSee === 'crash' || peersSee === 'silence';
}
