import type { Fault } from '../systems/kit/drills/types.ts';
import type { System, SystemRequestContext, SystemRequestFault } from '../systems/system.ts';
import { systemByName, systems } from '../systems/systems.ts';
import type { FaultContext } from './faults/faults.ts';
import { systemsInDrillOrder } from './measured-systems.ts';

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

/** Binds all request faults to a context. Each request loads its dependencies only when it runs. */
export const bindRequestFaults = (context: SystemRequestContext): FaultContext['requests'] =>
  Object.fromEntries(
    requestFaultNames().flatMap((name) => {
      const request = findRequestFault(name)?.request;
      if (request === undefined) return [];
      const { run, undo } = request;
      const bound: FaultContext['requests'][string] = {
        run: (target) => run(target, context),
        undo: async (target) => (await undo?.(target, context)) ?? [],
      };
      return [[name, bound]];
    }),
  );

/** Whether a fault is injected through a member's container, and not by a request to its address. */
export function needsContainer({ kind }: Fault): boolean {
  const request = findRequestFault(kind)?.request;
  return request === undefined || request.timestampClock === 'engine';
}
