import type { SystemName as Name } from '../base/topology.ts';
import type { System, SystemTypes } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { isWriteTarget } from './parts.ts';

/** Whether a cluster accepts writes; null if unknown, or if this kind of system never accepts writes. */
export function isWritable(system: Name, report: SystemTypes['report']): boolean | null {
  if ('unwrittenMs' in report) return false;
  if (!isWriteTarget(system) || report.verdict === 'unknown') return null;
  if (report.writable !== undefined) return report.writable;
  // A sharded cluster has no single leader.
  return report.verdict !== 'down' && ('masters' in report || (systems[system] as System).leader?.(report) !== null);
}
