import type { StackEvent } from '../base/events.ts';
import type { MetricGraph } from '../text/graph.ts';
import type { Incident } from './incident.ts';
import type { Report } from './report.ts';
import type { Snapshot } from './snapshot.ts';

/** The state that front ends display: one immutable value per poll or pushed event. */
export type StackView = {
  readonly snapshot: Snapshot;
  readonly report: Report;
  /** A bounded list, newest last. The array is replaced only when an event is added. */
  readonly events: readonly StackEvent[];
  /** Oldest first and bounded like the events. The array is replaced when an incident changes. */
  readonly incidents: readonly Incident[];
  readonly history: MetricHistory;
  /** True while polling has slowed down because the screen is unattended. */
  readonly isIdle?: boolean;
  /** True until the first inspection has ended. So far, the verdict says nothing about the clients. */
  readonly awaitsInspection?: boolean;
  /** True while the project has not been ok since it was last stopped, and its start has neither failed nor stalled. */
  readonly isComingUp?: boolean;
};

/** Bounded series of metric averages, oldest first; null means no data. Keys: `cpu:NAME`, `tps:NAME`, `ops:NAME` … */
export type MetricHistory = {
  /** One point per 5 s, for sparklines. The array is replaced when a point is added, so it is safe to cache by identity. */
  series(key: string): readonly (number | null)[];
  /** One point per second for 10 minutes, per 10 s for 2 hours, or per minute for a day. Safe to cache by identity. */
  graph(key: string, span: GraphSpan): MetricGraph;
  /** Returns the history as it was at `at` (epoch ms). */
  until(at: number): MetricHistory;
};

export type GraphSpan = '10m' | '2h' | '24h';

/** The observed state of the stack at one moment. */
export type StackState = { readonly snapshot: Snapshot; readonly report: Report };
