import { storageKeyOf } from '../../base/topology.ts';
import { describeRefusal, guardChanges, harmCodes } from '../../guard/guard.ts';
import type { DrillReason } from '../../model/drills/report.ts';
import type { ContainerChange } from '../../model/guard.ts';
import type { StackState } from '../../model/view.ts';
import { makesMemberUnavailable, traitsOf } from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillFacts, DrillPlan, Fault } from '../../systems/contract/drills/types.ts';
import { findRequestFault } from '../inject/request-faults.ts';

/** Whether a running member loses its peers. To a failover manager, a network that is slow enough looks the same. */
function cutsOff(fault: Fault): boolean {
  if (fault.kind === 'loss') return fault.percent >= 50;
  if (fault.kind === 'delay') return fault.ms >= 1_000;
  return fault.kind === 'partition' || fault.kind === 'isolate';
}

const isCrash = (fault: Fault): boolean =>
  findRequestFault(fault.kind)?.request.isCrash ?? traitsOf(fault)?.peersSee === 'crash';

/** Asks the guard about a drill's faults, which are all in place at the same time. A danger that is allowed is a warning. */
export function guardFaults(
  breaks: DrillPlan['breaks'],
  state: StackState,
  { storage, crashLosses = [], allowed = [] }: DrillFacts,
): {
  readonly blockers: readonly DrillReason[];
  readonly warnings: readonly string[];
  readonly losses: readonly string[];
} {
  if (storage === undefined) return { blockers: [], warnings: [], losses: [] };

  const containers: ContainerChange[] = [];
  for (const { fault, targets } of breaks) {
    if (!makesMemberUnavailable(fault) && !cutsOff(fault)) continue;

    const { disruption = 'suspend' } = traitsOf(fault) ?? {};
    const change = { disruption, isCrash: isCrash(fault), isCutOff: cutsOff(fault) } as const;
    // Only a command can hit a member without a container, and its data is read only then.
    const hit = targets.filter((target) => target.container !== '' || storageKeyOf(target) in storage);
    for (const target of hit) containers.push({ container: storageKeyOf(target), ...change });
  }

  const movesLeader = breaks.some(({ fault }) => findRequestFault(fault.kind)?.request.movesLeader);
  const { dangers, warnings } = guardChanges([{ containers, movesLeader, followsWrites: true }], state, storage);
  const refused = dangers.filter(({ harm }) => !allowed.includes(harm));
  const accepted = dangers.filter(({ harm }) => allowed.includes(harm));
  const crashed = breaks.filter(({ fault }) => isCrash(fault)).flatMap(({ targets }) => targets.map(storageKeyOf));
  const losses = crashLosses.filter(({ container }) => crashed.includes(container)).map(({ text }) => text);
  return {
    losses,
    blockers: refused.map((danger) => ({ code: harmCodes[danger.harm], text: describeRefusal(danger) })),
    warnings: [...accepted.map(({ text }) => text), ...losses, ...warnings],
  };
}
