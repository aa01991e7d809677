/** Lists the drills of the screen's menu, including those that keep a fault in place until the user releases it. */

import { findMeasuredSystem } from '../../ledger/measured-systems.ts';
import type { MeasuredSystem } from '../../model/drills/ledger.ts';
import type { StackState } from '../../model/view.ts';
import type { Drill } from '../../systems/contract/drills/types.ts';
import { findInapplicableReason } from './applicability.ts';
import { buildExpectation } from './catalogue.ts';
import { applicableDrills } from './choose.ts';
import { resolveDrillTargets, systemOfMemberName } from './targets.ts';

/** The same as the default `--timeout` of `paws-top break`. */
const maxHoldMs = 600_000;
/** The faults that stay in place until the user releases them. */
const heldFaults = [
  { kind: 'kill', verb: 'Kills' },
  { kind: 'pause', verb: 'Freezes' },
  { kind: 'stop', verb: 'Stops' },
] as const;

function listHeldFaults(member: string, measured: MeasuredSystem, state: StackState): readonly Drill[] {
  const drills = heldFaults.map(
    ({ kind, verb }): Drill => ({
      id: `hold-${kind}:${member}`,
      label: `${kind} and hold`,
      does: `${verb} ${member}; the fault stays until you release it.`,
      breaks: [{ fault: { kind }, target: { member } }],
      expects: { [measured]: buildExpectation(measured, { change: 'either' }) },
      hold: { ms: maxHoldMs },
      isHeldByUser: true,
      // The user wants an outage, so allow it. Faults that would destroy data are still refused.
      beyondTolerance: true,
    }),
  );
  return drills.filter((drill) => findInapplicableReason(drill, state) === null);
}

const isLeaderKill = ({ breaks, expects }: Drill): boolean =>
  breaks.length === 1 &&
  breaks[0]?.fault.kind === 'kill' &&
  Object.values(expects).some(({ change }) => change === 'new-leader');

/** Returns the whole menu: the leader kills, beginning with that of `member`'s system, then its drills, then the rest. */
export function listDrillsStartingAt(member: string | undefined, state: StackState): readonly Drill[] {
  const drills = applicableDrills(state);
  const kills = drills.filter(isLeaderKill);
  const system = member === undefined ? null : systemOfMemberName(member, state);
  const measured = system === null ? null : findMeasuredSystem(system, state.snapshot);
  if (member === undefined || measured === null) return [...new Set([...kills, ...drills])];

  const ownKills = kills.filter(({ expects }) => expects[measured]?.change === 'new-leader');
  const ownDrills = drills.filter(({ breaks }) =>
    breaks.some(({ target }) => resolveDrillTargets(target, state).some(({ name }) => name === member)),
  );
  return [...new Set([...ownKills, ...kills, ...ownDrills, ...listHeldFaults(member, measured, state), ...drills])];
}
