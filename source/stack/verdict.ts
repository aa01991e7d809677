import { duration, sanitizeLine } from '../base/format.ts';
import { levelRanks, worstLevelOf } from '../base/levels.ts';
import { createReason } from '../base/member-reasons.ts';
import { systemNames } from '../systems/by-system.ts';
import type { Level, Reason } from './report.ts';
import type { Snapshot } from './snapshot.ts';

/** While the engine is unreachable, readings older than this many poll intervals are stale. */
const staleAfterIntervals = 3;

/** Returns the overall verdict, worst reason first. If the container engine cannot be queried, it is unknown, not down. */
export function verdictOf(
  snapshot: Snapshot,
  reasons: readonly Reason[],
): { readonly level: Level; readonly reasons: readonly Reason[] } {
  const watched = hasMonitoredTargets(snapshot);
  const engine = engineReason(snapshot, watched);
  if (engine !== null && (!watched || isSnapshotStale(snapshot))) return { level: 'unknown', reasons: [engine] };
  if (!watched) {
    const nothing = createReason(
      'engine',
      'unknown',
      null,
      'nothing to watch: no container of a known system was found',
    );
    return { level: 'unknown', reasons: [nothing] };
  }
  const all = sortReasons(engine === null ? reasons : [engine, ...reasons]);
  return { level: worstLevelOf(all), reasons: all };
}

/** Whether there is anything to monitor. Members can exist without containers. */
export const hasMonitoredTargets = (snapshot: Snapshot): boolean =>
  snapshot.containers.length > 0 || systemNames.some((system) => (snapshot[system]?.length ?? 0) > 0);

/** Whether the engine is unreachable and all readings are too old to describe the current state. */
export const isSnapshotStale = (snapshot: Snapshot): boolean =>
  snapshot.engine.state === 'reconnecting' &&
  snapshot.at - lastAnswer(snapshot) > staleAfterIntervals * snapshot.intervalMs;

function lastAnswer(snapshot: Snapshot): number {
  const answers = systemNames.flatMap((system) => (snapshot[system] ?? []).map((member) => member.reading.at ?? 0));
  return Math.max(0, ...answers);
}

function engineReason(snapshot: Snapshot, watched: boolean): Reason | null {
  const { engine } = snapshot;
  const message = engine.problem === null ? null : sanitizeLine(engine.problem.message);
  if (engine.state === 'connected') {
    // For an error in the user's file, the message alone is the reason.
    const text = engine.problem?.kind === 'usage' ? `${message}` : `the containers cannot be surveyed: ${message}`;
    return message === null ? null : createReason('engine', 'unknown', null, text);
  }
  if (engine.version === null && !watched)
    return createReason('engine', 'unknown', null, message ?? 'no container engine has answered yet');
  const why = message === null ? '' : `: ${message}`;
  const since = duration(Math.max(0, snapshot.at - engine.since));
  const old = isSnapshotStale(snapshot) ? '; what is shown is from before' : '';
  return createReason('engine', 'unknown', null, `the container engine has not answered for ${since}${old}${why}`);
}

const order: readonly Reason['system'][] = ['engine', ...systemNames, 'containers'];

/** Removes duplicate reasons and sorts the rest by severity, worst first, then by system. */
function sortReasons(reasons: readonly Reason[]): readonly Reason[] {
  const uniqueTexts = new Set<string>();
  return reasons
    .filter((reason) => !uniqueTexts.has(reason.text) && uniqueTexts.add(reason.text))
    .toSorted((a, b) => levelRanks[b.level] - levelRanks[a.level] || order.indexOf(a.system) - order.indexOf(b.system));
}
