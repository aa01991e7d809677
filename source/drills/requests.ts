import type { Request, RequestGround, System } from '../systems/system.ts';
import { systemCalled, systems } from '../systems/systems.ts';
import type { FaultGround } from './faults/faults.ts';
import { systemsInOrder } from './measured.ts';

/** Returns the names of all faults that are injected by sending a request to the system itself. */
export const requestNames = (): readonly string[] =>
  systemsInOrder().flatMap((system) => Object.keys(systemCalled(system)?.requests ?? {}));

/** Looks up a request fault and the system that handles it; null if `name` is not a request fault. */
export function requestCalled(name: string): { readonly system: string; readonly request: Request } | null {
  for (const [system, { requests }] of Object.entries<System>(systems)) {
    const request = requests?.[name];
    if (request !== undefined) return { system, request };
  }
  return null;
}

/** Binds all request faults to a context. Each request loads its dependencies only when it runs. */
export const requestsOver = (ground: RequestGround): FaultGround['requests'] =>
  Object.fromEntries(
    requestNames().flatMap((name) => {
      const request = requestCalled(name)?.request;
      if (request === undefined) return [];
      const { run, undo } = request;
      return [
        [name, { run: (target) => run(target, ground), undo: async (target) => (await undo?.(target, ground)) ?? [] }],
      ];
    }),
  );
