import type { DrillSupport } from '../systems/kit/drills/drill-support.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

const loaded = await Promise.all(
  Object.entries<System>(systems).map(async ([name, { drills }]) => [name, await drills?.()] as const),
);

/** Each system's drill support, by system name. All of it is loaded when this module is first imported. */
export const drillSupportBySystem: ReadonlyMap<string, DrillSupport> = new Map(
  loaded.flatMap(([name, support]) => (support === undefined ? [] : [[name, support] as const])),
);
