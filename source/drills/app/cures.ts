import { systemNames } from '../../systems/by-system.ts';
import type { DrillReport } from '../../systems/kit/drills/types.ts';
import type { System } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';

/** So late after its databases it is the application that has to be mended. */
const lateMs = 2_000;

/** The report with what is known to help against what was seen, for the systems that were broken. */
export async function withCures(report: DrillReport): Promise<DrillReport> {
  const { apps = [], stranded = [] } = report;
  const late = apps.filter(({ backMs, ownMs }) => backMs === null || (ownMs ?? 0) >= lateMs);
  if (late.length + stranded.length === 0) return report;
  const measured = systemNames.filter((name) => report.systems.some(({ system }) => system === name));
  const each = measured.map(async (name) => {
    const { clients }: System = systems[name];
    const own = stranded.filter(({ system }) => system === name);
    const seen = {
      stranded: own.length > 0 || late.some(({ backMs }) => backMs === null),
      late: late.length > 0 || own.some(({ writes }) => writes === undefined),
      hangs: late.some(({ why }) => /^(no answer|not done) within/.test(why ?? '')),
    };
    return ((await clients?.())?.cures ?? []).filter(({ of }) => seen[of]);
  });
  const cures = (await Promise.all(each)).flat();
  return cures.length === 0 ? report : { ...report, cures };
}
