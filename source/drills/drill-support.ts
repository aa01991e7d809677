import { measuredSystems, proxyWriteSupportOf } from '../ledger/measured-systems.ts';
import type { DrillSupport } from '../systems/contract/drills/drill-support.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

async function loadDrillSupport(): Promise<ReadonlyMap<string, DrillSupport>> {
  const loaded = await Promise.all(
    Object.entries<System>(systems).map(async ([name, { drills }]) => ({ name, support: await drills?.() })),
  );

  const bySystem = new Map<string, DrillSupport>();
  for (const { name, support } of loaded) {
    if (support !== undefined) bySystem.set(name, support);
  }
  return bySystem;
}

/** Each system's drill support, by system name. All of it is loaded when this module is first imported. */
export const drillSupportBySystem = await loadDrillSupport();

const loadProxyPredictor = async (system: string) => [system, await proxyWriteSupportOf(system)?.predict?.()] as const;

/** For each proxy, the function that adds its delay to its backend's predicted downtime. */
export const predictorsByProxy = new Map(await Promise.all(measuredSystems().map(loadProxyPredictor)));
