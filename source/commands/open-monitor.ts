import { hasEntries } from '../drills/journal/left-behind.ts';
import { createMonitor } from '../monitor/monitor.ts';
import type { MonitorOptions } from '../monitor/options.ts';
import type { Monitor } from '../monitor/types.ts';
import type { Flags } from './flags.ts';

export type Watching = {
  /** For one call to a member, ms; left out: what fits the interval. */
  readonly deadlineMs?: number;
  /** With what comes by itself, and who did it: for who watches for a while, not for one report. */
  readonly whole?: boolean;
  /** With the series that graphs are drawn from; left out: where it is whole. */
  readonly keepsFigures?: boolean;
  /** With what was, for who travels in time. */
  readonly keepsPast?: boolean;
  /** Leaves faults that are not undone out of the verdict, for callers that wait for the members. */
  readonly ignoresJournal?: boolean;
};

/**
 * A monitor over the real engine and the real probes; nothing is connected before it is started. The deadline is shorter
 * than the interval, so that one missed deadline does not cost the next poll too.
 */
export function openMonitor({
  flags,
  env,
  deadlineMs = 0.9 * Math.min(1_000, flags.interval),
  whole = false,
  keepsFigures = whole,
  keepsPast = false,
  ignoresJournal = false,
}: Watching & {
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
          openProof: async () => (await import('../heartbeat/proof.ts')).prove,
          everywhere: flags.heartbeat,
        },
    readUnhealed: async (stack, engine) =>
      ignoresJournal || !hasEntries(env, stack)
        ? []
        : (await import('../drills/journal/unhealed.ts')).readUnhealed(env, stack, engine),
    openProbe: async (...question) => (await import('../monitor/probes.ts')).openProbe(...question),
    intervalMs: flags.interval,
    deadlineMs,
    now: Date.now,
    whoDid: (container, at) => whoDid(container, at),
  });
  // Behind the first frame, which nobody is to be kept waiting for.
  if (whole) {
    void import('./drill/hear-drills.ts').then(({ hearDrills }) => {
      whoDid = hearDrills({ env, monitor, project: flags.project ?? null });
    });
  }
  return monitor;
}
