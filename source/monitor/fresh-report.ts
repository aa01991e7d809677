/** Lets a continuous monitor make the report that `status` would make, through the connections that it already has. */
import type { DiscoveredStack } from '../model/access.ts';
import type { Report } from '../model/report.ts';
import type { Snapshot } from '../model/snapshot.ts';
import type { StackState } from '../model/view.ts';
import { assessSnapshot } from '../stack/assess.ts';
import { discountCutOffMembers } from '../stack/cut-off-members.ts';
import { restrictAccessToCluster, selectClusterInSnapshot } from './focus.ts';
import { createHeartbeatController } from './heartbeat.ts';
import type { TunnelProblemCheck } from './members/poller.ts';
import type { CreateInspector, MonitorOptions, MonitorStore } from './types.ts';

type PolledStack = {
  readonly store: MonitorStore;
  readonly discovered: DiscoveredStack;
  readonly getState: Parameters<CreateInspector>[0]['getState'];
  readonly tunnelProblemOf: TunnelProblemCheck;
  /** Returns what the polls show, without the results of the monitor's own inspections and test writes. */
  readonly takeSnapshot: () => Snapshot;
};

const ignore = (): void => {};

/**
 * Inspects a stack that has just been polled, and sends its test writes. The inspector is a new one, because the
 * monitor's own reuses results for minutes, and does not wait for a client's error to recur.
 */
export async function inspectAfresh(stack: PolledStack, options: MonitorOptions, isReadOnly: boolean): Promise<Report> {
  const { store, discovered, getState, tunnelProblemOf, takeSnapshot } = stack;
  const { cluster, heartbeat, now } = options;
  const createInspector = await options.inspector?.load({ isReadOnly });
  const inspector = createInspector?.({ isContinuous: false, getState, onEvidence: ignore, emit: ignore, now });
  const writer = createHeartbeatController(isReadOnly ? null : (heartbeat ?? null), ignore, tunnelProblemOf);
  // These writes are for `status`, which sends them to another folder's project too.
  writer.follow({ ...discovered, otherFolder: null }, restrictAccessToCluster(discovered, cluster));

  function assess(): StackState {
    const observed = { ...takeSnapshot(), ...writer.read(), ...inspector?.read() };
    const snapshot = selectClusterInSnapshot(cluster, discountCutOffMembers(observed));
    return { snapshot, report: assessSnapshot(snapshot) };
  }

  const polled = assess();
  inspector?.follow(polled);
  // An inspection is repeated if the stack changes meanwhile.
  const unsubscribe = store.subscribe(() => inspector?.follow(assess()));
  try {
    await Promise.all([inspector?.inspect(), writer.sendTestWrites(polled.report, cluster)]);
    return assess().report;
  } finally {
    unsubscribe();
    inspector?.stop();
  }
}
