import { plural } from '../../../base/format.ts';
import { parseSyncNames } from '../../../base/tolerance.ts';
import { isSilent, takesAway } from '../../kit/drills/fault-kinds.ts';
import { goesOn, predictionOf, type Question, seconds, step } from '../../kit/drills/prediction-steps.ts';
import type { Prediction } from '../../kit/drills/types.ts';
import { isSync } from '../rows.ts';
import type { patroniSettings } from './settings.ts';

type Settings = ReturnType<typeof patroniSettings>;

/**
 * Predicts how long commits wait after a sync standby is lost. Patroni replaces it in its next cycle if the stream
 * broke, or else when the standby's lease expires (patroni/ha.py, process_sync_replication). Returns null if no sync
 * standby is lost.
 */
export function standbyLoss({ broken, seen }: Question, settings: Settings): Prediction | null {
  const { report, snapshot } = seen;
  if (settings.synchronousMode === 'off') return null;
  const confirming = (report.patroni?.members ?? []).filter((row) => isSync(row.role)).map((row) => row.name);
  const lost = broken.filter(
    ({ system, name, fault }) => system === 'patroni' && confirming.includes(name) && takesAway(fault),
  );
  if (lost.length === 0) return null;
  const setting = snapshot.patroni?.find((member) => member.name === report.patroni?.leader)?.postgres.value;
  const { needed } = parseSyncNames(setting?.synchronousStandbyNames ?? '');
  if (settings.synchronousMode === 'quorum' && confirming.length - lost.length >= needed) {
    const left = confirming.length - lost.length;
    return goesOn(`${plural(left, 'standby')} can still confirm, and commits wait for ${needed}`);
  }
  const { ttlMs, loopWaitMs } = settings;
  const silent = lost.some(({ fault }) => isSilent(fault));
  const heard = silent
    ? [
        step(
          Math.max(0, ttlMs - loopWaitMs),
          ttlMs + 500,
          `its own lease ends after ${seconds(ttlMs - loopWaitMs, ttlMs)}`,
        ),
      ]
    : [];
  return predictionOf([
    step(0, 0, 'commits wait for the sync standby'),
    ...heard,
    step(0, loopWaitMs, `Patroni drops it in its next loop, within ${seconds(loopWaitMs)}`),
    step(0, 1000, 'and Postgres reads that within 1 s'),
  ]);
}
