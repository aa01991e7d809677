import { type FaultContext, prepareFault } from '../../../source/drills/inject/faults.ts';
import { prepareRequestFault } from '../../../source/drills/inject/request-faults.ts';
import type { DrillTarget, Fault } from '../../../source/systems/contract/drills/types.ts';
import { stackStateWith } from '../stack-state.ts';

export type TestFaultContext = Pick<FaultContext, 'platform' | 'project' | 'access' | 'signal'>;

/** Prepares a fault as a drill does. Its `inject` also waits for the confirmation. */
export async function prepareTestFault(fault: Fault, target: DrillTarget, context: TestFaultContext) {
  const requestContext = { platform: context.platform, access: [], stackState: stackStateWith(), note: () => {} };
  const prepared = await prepareFault(fault, target, {
    ...context,
    hostTargets: [target.containerId],
    maxMs: 60_000,
    prepareRequest: () => prepareRequestFault(fault, target, requestContext),
  });
  return {
    undo: prepared.undo,
    async inject() {
      const { at, confirmed } = await prepared.inject();
      await confirmed;
      return { at };
    },
  };
}
