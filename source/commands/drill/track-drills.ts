import { startDrillEventEmitter } from '../../drills/report/follow-drills.ts';
import { createEventAttributor, isChangeRunning } from '../../journal/attribution.ts';
import { createFaultTracker } from '../../journal/fault-log.ts';
import type { Monitor, MonitorOptions } from '../../monitor/types.ts';
import { systemOfMember } from '../../systems/by-system.ts';

/** Adds the drills and actions of all paws-top processes to the timeline. Returns what the monitor asks about them. */
export function trackDrillsOnTimeline(options: {
  readonly env: NodeJS.ProcessEnv;
  readonly monitor: Monitor;
  /** The value of `--project`; null for the monitored stack. */
  readonly project: string | null;
}): Required<Pick<MonitorOptions, 'findInitiator' | 'isChangeRunning'>> {
  const { env, monitor } = options;
  const currentSnapshot = () => monitor.store.get()?.snapshot ?? null;
  const project = () => options.project ?? currentSnapshot()?.stack ?? '';
  const log = createFaultTracker(env, project);
  const systemOf = (member: string) => systemOfMember(currentSnapshot(), member);
  startDrillEventEmitter({ env, project, log, emit: (event) => monitor.addEvent(event), systemOf });
  return { findInitiator: createEventAttributor(log), isChangeRunning: (at) => isChangeRunning(log, at) };
}
