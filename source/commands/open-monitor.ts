import { hasJournalEntries } from '../drills/journal/left-behind.ts';
import { createMonitor } from '../monitor/monitor.ts';
import type { MonitorOptions } from '../monitor/options.ts';
import type { Monitor } from '../monitor/types.ts';
import type { Flags } from './flags.ts';

export type OpenMonitorOptions = {
  /** Timeout for one probe of a member, ms. By default it is derived from the poll interval. */
  readonly deadlineMs?: number;
  /** Enables push notifications and event attribution, for continuous monitoring as opposed to a one-off report. */
  readonly whole?: boolean;
  /** Keeps the metric series for graphs. Defaults to the value of `whole`. */
  readonly keepsFigures?: boolean;
  /** Keeps past states, so that the user can go back in time. */
  readonly keepsPast?: boolean;
  /** Leaves unhealed faults out of the verdict, for callers that only wait for the members. */
  readonly ignoresJournal?: boolean;
};

/**
 * Creates a monitor with the real engine and probes; it connects only once started. The default timeout is shorter than
 * the poll interval, so that one timeout does not delay the next poll.
 */
export function openMonitor({
  flags,
  env,
  deadlineMs = 0.9 * Math.min(1_000, flags.interval),
  whole = false,
  keepsFigures = whole,
  keepsPast = false,
  ignoresJournal = false,
}: OpenMonitorOptions & {
  readonly flags: Pick<Flags, 'host' | 'project' | 'cluster' | 'interval' | 'readOnly' | 'heartbeat'>;
  readonly env: NodeJS.ProcessEnv;
}): Monitor {
  let whoDid: NonNullable<MonitorOptions['whoDid']> = () => null;
  const monitor = createMonitor({
    connect: async () => (await import('../engine/connect.ts')).connectEngine({ host: flags.host ?? null, env }),
    survey: async (engine, details, stack) =>
      (await import('../systems/find/survey.ts')).survey(engine, details, {
        project: flags.project ?? stack,
        hurried: whole,
      }),
    cluster: flags.cluster ?? null,
    keepsFigures,
    keepsPast,
    ...(whole ? { openPushes: async () => (await import('../monitor/open-pushes.ts')).openPushes } : {}),
    heartbeat: flags.readOnly
      ? null
      : {
          open: whole ? async () => (await import('../heartbeat/heartbeat.ts')).openHeartbeat : null,
          openProof: async () => (await import('../heartbeat/proof.ts')).sendTestWrite,
          everywhere: flags.heartbeat,
        },
    readUnhealed: async (stack, engine) =>
      ignoresJournal || !hasJournalEntries(env, stack)
        ? []
        : (await import('../drills/journal/unhealed.ts')).readUnhealed(env, stack, engine),
    openProbe: async (...probeArgs) => (await import('../monitor/probes.ts')).openProbe(...probeArgs),
    intervalMs: flags.interval,
    deadlineMs,
    now: Date.now,
    whoDid: (container, at) => whoDid(container, at),
  });
  // Loaded in the background, so that it does not delay the first frame.
  if (whole) {
    void import('./drill/track-drills.ts').then(({ trackDrillsOnTimeline }) => {
      whoDid = trackDrillsOnTimeline({ env, monitor, project: flags.project ?? null });
    });
  }
  return monitor;
}
