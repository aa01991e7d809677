import { basename } from 'node:path';
import type { DrillReport } from '../../model/drills/report.ts';
import { createPlayer, type PlayerOptions } from '../../monitor/recording/player.ts';
import { openRecording } from '../../monitor/recording/recording.ts';
import type { Monitor, TimeTravel } from '../../monitor/types.ts';
import { resolveRecordingPath } from '../recording-path.ts';
import type { ReplayFlags } from './declaration.ts';
import { parseRecordingTime } from './recording-at.ts';

export type ReplaySession = {
  /** A stand-in monitor that serves the recording and polls nothing. */
  readonly monitor: Pick<Monitor, 'store' | 'start' | 'refresh' | 'sampleOnly'>;
  readonly timeTravel: TimeTravel;
  /** The message that explains why changes are disabled. */
  readonly readOnlyReason: string;
  /** Returns the latest drill report as of `at`, or the first one if no drill had ended yet. Null if there are no reports. */
  readonly reportAt: ((at: number) => DrillReport | null) | null;
  /** Warnings about parts of the recording that could not be read. */
  readonly notes: readonly string[];
  close(): void;
};

/**
 * Opens the data source for `paws-top replay NAME`, with its first frame loaded. Playback starts at `--at`, or else at
 * the first recorded event, which marks the end of the recorder's first poll of all members.
 * @throws StackError `usage`, or `precondition` if the recording has nothing to show
 */
export function openReplay(
  name: string,
  flags: Pick<ReplayFlags, 'at' | 'speed'>,
  clock: PlayerOptions['clock'],
): ReplaySession {
  const { at, speed } = flags;
  const recording = openRecording(resolveRecordingPath(name));
  const { past, events, historyAt, notes } = recording;
  const reports = recording.drills.toSorted((a, b) => a.endedAt.localeCompare(b.endedAt));
  const reportAt = (moment: number): DrillReport | null =>
    reports.findLast(({ endedAt }) => Date.parse(endedAt) <= moment) ?? reports[0] ?? null;

  try {
    // Events from before monitoring began have negative ids.
    const firstEventAt = events.find(({ id }) => id > 0)?.at ?? null;
    const from = at === undefined || past.range === null ? firstEventAt : parseRecordingTime(at, past.range);
    const [warning] = notes;
    const player = createPlayer({ name: basename(name), past, events, historyAt, at: from, speed, clock, warning });
    player.start();

    return {
      monitor: { store: player.store, start() {}, refresh: async () => {}, sampleOnly() {} },
      timeTravel: player,
      readOnlyReason: 'cannot change the stack during replay',
      reportAt: reports.length === 0 ? null : reportAt,
      notes,
      close() {
        player.close();
        recording.close();
      },
    };
  } catch (error) {
    recording.close();
    throw error;
  }
}
