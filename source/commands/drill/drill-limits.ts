import { proxyWriteSupportOf } from '../../ledger/measured-systems.ts';
import type { DrillLimits, LimitsBySystem } from '../../model/drills/report.ts';
import type { Drill } from '../../systems/contract/drills/types.ts';
import type { Flags } from '../flags.ts';
import { parseTargets } from './suite.ts';

/**
 * Parses `--max-downtime` and `--max-lost` for one drill. A limit without a name applies to the databases that it
 * measures, and a downtime also to the applications. @throws StackError `usage`
 */
export function parseDrillLimits({ maxDowntime, maxLost }: Flags, drill: Drill, hasApps: boolean): LimitsBySystem {
  const systems = Object.keys(drill.expects);
  const limits: Record<string, DrillLimits> = {};

  function addLimits(flags: Pick<Flags, 'maxDowntime' | 'maxLost'>, subjects: readonly string[]): void {
    const targets = parseTargets(flags, subjects, 'this drill');
    const general = targets.findLast(({ system }) => system === null);
    for (const subject of subjects) {
      const named = targets.findLast(({ system }) => system === subject);
      // A proxy gets only a limit that names it.
      const target = named ?? (proxyWriteSupportOf(subject) === null ? general : undefined);
      if (target !== undefined) limits[subject] = { ...limits[subject], ...target.limits };
    }
  }

  addLimits({ maxDowntime, maxLost: undefined }, hasApps ? [...systems, 'app'] : systems);
  addLimits({ maxDowntime: undefined, maxLost }, systems);
  return limits;
}
