import type { SystemName } from '../base/topology.ts';
import { systemNames } from '../systems/by-system.ts';
import type { DataRules } from '../systems/contract/data-rules.ts';
import type { System, SystemTypes } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

export type ClusterRules = DataRules<SystemTypes['report']>;

const loaded = new Map<SystemName, ClusterRules>();
for (const name of systemNames) {
  const rules = await (systems[name] as System).data?.();
  if (rules !== undefined) loaded.set(name, rules);
}

/** The rules of each system that stores data. */
export const dataRulesBySystem: ReadonlyMap<SystemName, ClusterRules> = loaded;
