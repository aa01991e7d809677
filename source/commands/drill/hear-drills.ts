import { openFaultLog } from '../../drills/journal/fault-log.ts';
import { followDrills } from '../../drills/journal/follow-drills.ts';
import { createWhoDid } from '../../drills/journal/who-did.ts';
import type { Monitor } from '../../monitor/types.ts';
import { systemOf } from '../../systems/by-system.ts';

/**
 * Adds the drills and actions of any process to a monitor's timeline, until this process exits. Returns a lookup that
 * uses the fault journal to find the drill or action that caused a change.
 */
export function hearDrills({
  env,
  monitor,
  project: named,
}: {
  readonly env: NodeJS.ProcessEnv;
  readonly monitor: Monitor;
  /** The value of `--project`; null for the monitored stack. */
  readonly project: string | null;
}): ReturnType<typeof createWhoDid> {
  const seen = () => monitor.store.get()?.snapshot ?? null;
  const project = () => named ?? seen()?.stack ?? '';
  const log = openFaultLog(env, project);
  followDrills({
    env,
    project,
    log,
    tell: (event) => monitor.tell(event),
    systemOf: (member) => systemOf(seen(), member),
  });
  return createWhoDid(log);
}
