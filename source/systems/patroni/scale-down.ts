/**
 * Moves Patroni's leader to a member that stays, before other members are removed. In synchronous mode, Patroni
 * switches over only to a sync standby, and chooses the sync standbys itself. So `synchronous_node_count` is raised
 * until every replica is a sync standby, and is restored after the switchover.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { StackError } from '../../base/errors.ts';
import { compareByName } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import {
  type PlannedSwitchover,
  type PreparedSwitchover,
  redundancyWarnings,
  type ScaleDownContext,
  type ScaleDownRules,
  type SwitchoverDependencies,
} from '../contract/actions/scale-down.ts';
import { takeoverTimeoutMs } from '../contract/actions/switchover.ts';
import { formatPatroniRequest } from './actions/rest.ts';
import { switchOverWithRetry } from './actions/switchover.ts';
import {
  createPatroniConfigUndo,
  readSyncSettings,
  setSyncNodeCount,
  syncNodeCountSetting,
  undoPatroniConfigChange,
  waitForSyncStandby,
} from './actions/sync.ts';
import { hasNofailoverTag } from './failover-candidates.ts';
import { isOn } from './probes/settings.ts';
import { isLeaderServing, isSyncRole } from './rows.ts';
import type { PatroniReport } from './types.ts';

export const patroniScaleDown: ScaleDownRules = {
  settings: readSyncSettings,
  /** True while there are more sync standbys than configured, because it is unknown which one Patroni drops next. */
  isChangePending({ report: { patroni } }, settings) {
    if (patroni?.syncMode !== 'on') return false;
    const wanted = Number(settings[syncNodeCountSetting] ?? 1);
    return patroni.members.filter(({ role }) => role === 'sync_standby').length > wanted;
  },
  /** In strict synchronous mode, a single remaining member has no standby to confirm its commits. */
  obstacle({ stackState, remains, settings }) {
    const { syncMode = 'off', members = [] } = stackState.report.patroni ?? {};
    const [survivor, ...otherSurvivors] = members.filter(({ name }) => remains(name));
    const isLeftAlone = survivor !== undefined && otherSurvivors.length === 0 && members.length > 1;
    if (!isOn(settings.synchronous_mode_strict) || syncMode === 'off' || !isLeftAlone) return null;
    return `${survivor.name} alone would not accept writes, because synchronous_mode_strict is on: keep a second member`;
  },
  planSwitchover,
  /** Commits wait for a stopped sync standby until Patroni's next cycle. */
  effects(state, sizes) {
    const { syncMode = 'off' } = state?.report.patroni ?? {};
    const waits =
      sizes.removesMembers && syncMode !== 'off' ? ['commits may wait up to 3 s when the sync standby stops'] : [];
    return [...waits, ...redundancyWarnings('Postgres', sizes)];
  },
};

type HandoverPlan = {
  readonly from: string;
  readonly to: string;
  /** The `synchronous_node_count` that makes `to` a sync standby; null if synchronous mode is off. */
  readonly syncNodeCount: number | null;
  /** Whether `to` is already eligible for the switchover. In synchronous mode, it must be a sync standby first. */
  readonly isCandidateReady: boolean;
};

/** Returns null if no switchover is needed, and the reason as text if the members cannot be removed. */
function planSwitchover({ stackState: { report }, remains }: ScaleDownContext): PlannedSwitchover | string | null {
  const { patroni } = report;
  const members = patroni?.members ?? [];
  const staying = members.filter(({ name }) => remains(name));
  if (patroni === null || staying.length === members.length || staying.length === 0) return null;

  const { leader } = patroni;
  if (leader === null) return 'Patroni has no leader, so the remaining members may lack data: wait for a leader';
  if (remains(leader)) return null;
  if (patroni.paused)
    return `cannot remove the Patroni leader ${leader} in maintenance mode: use "Maintenance off" first`;

  const to = pickBestCandidate(staying);
  if (to === undefined) return `cannot remove the Patroni leader ${leader}: no remaining member can take over`;

  // With this count, every replica becomes a sync standby.
  const syncNodeCount = patroni.syncMode === 'off' ? null : members.length - 1;
  const isCandidateReady = syncNodeCount === null || isSyncRole(to.role);
  const plan = { from: leader, to: to.name, syncNodeCount, isCandidateReady };

  return {
    system: 'patroni',
    from: leader,
    to: to.name,
    ready: to.reading === 'ok' && to.state === 'streaming',
    effect: `${to.name} takes over from ${leader}: writes to Postgres fail for about 2 s, and connections to ${leader} are closed`,
    steps: (settings) => listSteps(plan, settings[syncNodeCountSetting] ?? null),
    begin: (access) => prepareSwitchover(plan, access),
    // Wait until the old leader streams again. Stopping it earlier could leave a half-rewound data directory.
    canStopOldLeader: (now) => now.report.patroni?.members.find(({ name }) => name === leader)?.state === 'streaming',
  };
}

/** Prefers a sync standby, then a streaming replica, then the smallest lag. */
const pickBestCandidate = (staying: PatroniReport['members']): PatroniReport['members'][number] | undefined =>
  staying
    .filter((row) => !hasNofailoverTag(row) && row.tags.nosync !== true)
    .toSorted(
      (a, b) =>
        Number(isSyncRole(b.role)) - Number(isSyncRole(a.role)) ||
        Number(b.state === 'streaming') - Number(a.state === 'streaming') ||
        (a.lagBytes ?? 0) - (b.lagBytes ?? 0) ||
        compareByName(a, b),
    )[0];

function listSteps({ from, to, syncNodeCount, isCandidateReady }: HandoverPlan, previousCount: unknown) {
  const formatCountRequest = (value: unknown) =>
    formatPatroniRequest('PATCH', '/config', { [syncNodeCountSetting]: value });
  const syncStep = {
    kind: 'patroni-sync',
    names: [to],
    text: `make ${to} a sync standby for the switchover`,
    literal: `${formatCountRequest(syncNodeCount)}; after the switchover: ${formatCountRequest(previousCount)}`,
  };
  return [
    ...(isCandidateReady ? [] : [syncStep]),
    {
      kind: 'patroni-switchover',
      names: [to, from],
      text: `${to} takes over from ${from}`,
      literal: formatPatroniRequest('POST', '/switchover', { leader: from, candidate: to }),
    },
  ];
}

/** Allows several Patroni cycles for the choice of sync standbys to stabilise. */
const syncTimeoutMs = 20_000;
const retryDelayMs = 500;

async function prepareSwitchover(plan: HandoverPlan, access: readonly MemberAccess[]): Promise<PreparedSwitchover> {
  // Save the setting even if the candidate is ready, because a retry in `takeOver` may still have to raise it.
  const undo = plan.syncNodeCount === null ? null : await createPatroniConfigUndo(access);
  return {
    undo,
    revert: async () => (undo === null ? null : undoPatroniConfigChange(undo, access)),
    run: (dependencies) => takeOver(plan, access, dependencies),
  };
}

/** Switches over, and waits until the new leader serves. Starts again if the candidate stops being a sync standby meanwhile. */
async function takeOver(plan: HandoverPlan, access: readonly MemberAccess[], context: SwitchoverDependencies) {
  const { from, to, syncNodeCount, isCandidateReady } = plan;
  const { dependencies, log, signal, onStep, waitForTurn } = context;
  await waitForTurn();

  const deadline = performance.now() + syncTimeoutMs;
  if (!isCandidateReady) await makeSyncStandby(plan, access, context);
  while (true) {
    signal.throwIfAborted();
    onStep('patroni-switchover');
    try {
      await switchOverWithRetry({ access, leader: from, candidate: to }, log);
      break;
    } catch (error) {
      const isRejectedAsNotSync =
        syncNodeCount !== null && error instanceof StackError && /sync_standby/.test(error.message);
      if (!isRejectedAsNotSync || performance.now() > deadline) throw error;
      // Patroni has since picked another sync standby, as it does right after an earlier change was undone.
      log(`${to} is no longer a sync standby`);
      await sleep(retryDelayMs, undefined, { signal });
      await makeSyncStandby(plan, access, context);
    }
  }

  await dependencies.waitUntil(({ report: { patroni } }) => patroni?.leader === to && isLeaderServing(patroni), {
    timeoutMs: takeoverTimeoutMs,
    what: `${to} is the leader and accepts writes`,
    signal,
  });
  log(`${to} has replaced ${from} as the leader`);
}

async function makeSyncStandby(
  { from, to, syncNodeCount }: HandoverPlan,
  access: readonly MemberAccess[],
  { log, signal, onStep }: SwitchoverDependencies,
): Promise<void> {
  onStep('patroni-sync');
  await setSyncNodeCount(access, from, syncNodeCount);
  await waitForSyncStandby(access, { leader: from, candidate: to }, signal);
  log(`${to} is temporarily a sync standby`);
}
