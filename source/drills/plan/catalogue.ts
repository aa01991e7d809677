/** The built-in drills: those that each system defines, and `cascade`, which kills all leaders at once. */
import { formatList } from '../../base/format.ts';
import { measuredSystems, systemsInDrillOrder, writeSupportOf } from '../../ledger/measured-systems.ts';
import type { MeasuredSystem } from '../../model/drills/ledger.ts';
import { relatedSystemNames } from '../../systems/by-system.ts';
import {
  type DrillDefinition,
  type ExpectationOverrides,
  expectNewLeader,
  holdUntilRecovered,
} from '../../systems/contract/drills/drill-support.ts';
import { isNetworkDegradation } from '../../systems/contract/drills/fault-kinds.ts';
import type { Drill, DrillExpectation, TargetSelector } from '../../systems/contract/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';
import { drillSupportBySystem } from '../drill-support.ts';

/** Returns a system's default expectation with `overrides` applied. By default, it must recover within its target time. */
export function buildExpectation(system: MeasuredSystem, overrides: ExpectationOverrides): DrillExpectation {
  const { targetMs, loss } = writeSupportOf(system);
  const { change, ...rest } = overrides;
  return { targetMs, change, loss, outage: 'expected', ...rest };
}

export function buildDrill(definition: DrillDefinition): Drill {
  const expects = Object.entries(definition.expects).map(([system, overrides]) => [
    system,
    buildExpectation(system, overrides),
  ]);
  return { ...definition, expects: Object.fromEntries(expects) };
}

const systemDrills: readonly Drill[] = systemsInDrillOrder()
  .flatMap((name) => drillSupportBySystem.get(name)?.drills ?? [])
  .map(buildDrill);
const isNetworkOnly = ({ breaks }: Drill): boolean => breaks.every(({ fault }) => isNetworkDegradation(fault));

/** The leader role of each system that accepts writes, in registration order. */
const leaders = relatedSystemNames
  .filter((system) => measuredSystems().includes(system))
  .map((system) => {
    // A system's first role is its leader.
    const [role] = Object.keys(drillSupportBySystem.get(system)?.roles ?? {});
    return { system, role };
  })
  .filter(({ role }) => role !== undefined);
const leaderTitles = leaders.map(({ system, role }) => `the ${systemTitle(system)} ${role}`);

const cascade: Drill = {
  id: 'cascade',
  label: 'all at once',
  title: 'cascade',
  does: `Kills ${formatList(leaderTitles)} at once.`,
  breaks: leaders.map(({ system, role }) => ({
    fault: { kind: 'kill' },
    target: `${system}.${role}` satisfies TargetSelector,
  })),
  expects: Object.fromEntries(leaders.map(({ system }) => [system, buildExpectation(system, expectNewLeader)])),
  ...holdUntilRecovered,
};

/** All built-in drills, in the order used wherever they are listed. */
export const drillCatalogue: readonly Drill[] = [
  ...systemDrills.filter((drill) => !isNetworkOnly(drill)),
  ...systemDrills.filter(isNetworkOnly),
  cascade,
];
