import { plural } from '../../../base/format.ts';
import type { PatroniSettings } from '../../../base/probe-results.ts';
import { parseSyncStandbyNames } from '../../../base/tolerance.ts';
import { causesPeerTimeouts, makesMemberUnavailable } from '../../kit/drills/fault-kinds.ts';
import {
  formatSecondsRange,
  type PredictionInput,
  predictionStep,
  predictNoDowntime,
  sumPredictionSteps,
} from '../../kit/drills/prediction-steps.ts';
import type { DowntimePrediction } from '../../kit/drills/types.ts';
import { isSyncRole } from '../rows.ts';

/**
 * Predicts how long commits wait after a sync standby is lost. Patroni replaces it in its next cycle if the stream
 * broke, or else when the standby's lease expires (patroni/ha.py, process_sync_replication). Returns null if no sync
 * standby is lost.
 */
export function predictSyncStandbyLoss(
  { faultedMembers, stackState }: PredictionInput,
  settings: PatroniSettings,
): DowntimePrediction | null {
  const { report, snapshot } = stackState;
  if (settings.synchronousMode === 'off') return null;
  const confirming = (report.patroni?.members ?? []).filter((row) => isSyncRole(row.role)).map((row) => row.name);
  const lost = faultedMembers.filter(
    ({ system, name, fault }) => system === 'patroni' && confirming.includes(name) && makesMemberUnavailable(fault),
  );
  if (lost.length === 0) return null;
  const setting = snapshot.patroni?.find((member) => member.name === report.patroni?.leader)?.postgres.value;
  const { needed } = parseSyncStandbyNames(setting?.synchronousStandbyNames ?? '');
  if (settings.synchronousMode === 'quorum' && confirming.length - lost.length >= needed) {
    const remaining = confirming.length - lost.length;
    return predictNoDowntime(`${plural(remaining, 'standby')} can still confirm commits; the quorum is ${needed}`);
  }
  const { ttlMs, loopWaitMs } = settings;
  const expiry = `its lease expires after ${formatSecondsRange(ttlMs - loopWaitMs, ttlMs)}`;
  const isSilent = lost.some(({ fault }) => causesPeerTimeouts(fault));
  const detection = isSilent ? [predictionStep(Math.max(0, ttlMs - loopWaitMs), ttlMs + 500, expiry)] : [];
  return sumPredictionSteps([
    predictionStep(0, 0, 'commits wait for the sync standby'),
    ...detection,
    predictionStep(0, loopWaitMs, `Patroni drops it in its next cycle, within ${formatSecondsRange(loopWaitMs)}`),
    predictionStep(0, 1000, 'Postgres applies the change within 1 s'),
  ]);
}
