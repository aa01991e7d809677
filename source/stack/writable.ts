import type { System as Name } from '../base/topology.ts';
import type { Shape, System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { takesWrites } from './parts.ts';

/** Whether a cluster takes writes; null: nobody can tell, or it is none that does. */
export function isWritable(system: Name, report: Shape['report']): boolean | null {
  if ('unwrittenMs' in report) return false;
  if (!takesWrites(system) || report.verdict === 'unknown') return null;
  if (report.writable !== undefined) return report.writable;
  // Where the keys are shared out, there is no one leader.
  return report.verdict !== 'down' && ('masters' in report || (systems[system] as System).leader?.(report) !== null);
}
