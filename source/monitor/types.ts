import type { EventInput } from '../base/events.ts';
import type { ProjectCommand } from '../base/project-command.ts';
import type { DiscoveredStack } from '../model/access.ts';
import type { WatchStatus } from '../model/compose-watch.ts';
import type { Report } from '../model/report.ts';
import type { Snapshot, UnhealedFault } from '../model/snapshot.ts';
import type { StackState, StackView } from '../model/view.ts';
import type { ContainerDetails, UninspectedContainer } from '../platform/container.ts';
import type { TimedLine } from '../platform/log-lines.ts';
import type { Platform } from '../platform/platform.ts';
import type { InitiatorLookup } from './attribution.ts';
import type { PastIncidentLookup } from './event-log.ts';
import type { HeartbeatOptions } from './heartbeat.ts';
import type { SlowDownConditions } from './idle-polling.ts';
import type { LinkArchive, OpenMemberProbe } from './members/members.ts';
import type { PlatformWatcher } from './platform-watch.ts';
import type { LoadSubscriptions } from './pushes.ts';

/** The retained snapshots, either in memory or in a recording. Times are epoch ms. */
export type SnapshotHistory = {
  /** The earliest and latest times that can be shown; null if there is no snapshot yet. */
  readonly range: { readonly from: number; readonly to: number } | null;
  /** Returns the last retained snapshot taken at or before `at`, or null if there is none. */
  snapshotAt(at: number): Snapshot | null;
  /** Returns the time of the retained snapshot before (-1) or after (1) `at`, or null if there is none. */
  adjacentTime(at: number, by: 1 | -1): number | null;
};

/** The UI's position in time and the ways to move it. "Now" is the live state or, in a recording, the playback position. */
export type TimeTravel = {
  /** Holds the latest view, or the view of the selected time. Subscribers are also notified when the position changes. */
  readonly store: MonitorStore;
  position(): TimePosition;
  /** Moves to the previous or next second, event or incident and pauses. Stepping past the end of live history goes live. */
  step(unit: 'second' | 'event' | 'incident', by: 1 | -1): void;
  /** Moves to the first snapshot that shows what had happened by `at` (epoch ms) and pauses there. */
  goTo(at: number): void;
  /** Returns to the live view. A recording resumes playback from its current position. */
  toNow(): void;
  /** The playback controls; null when monitoring live. */
  readonly play: PlaybackControls | null;
};

export type TimePosition = {
  /** The displayed time in epoch ms; null for the live view. Never null in a recording. */
  readonly at: number | null;
  readonly range: SnapshotHistory['range'];
  /** Whether time is advancing: true in the live view and while a recording plays. */
  readonly isAdvancing: boolean;
};

export type PlaybackControls = {
  readonly name: string;
  /** The playback speed; 1 is real time. */
  readonly speed: number;
  /** Why playback stopped, or a warning about the recording; null if there is none. Each occurrence is a new object. */
  readonly warning: { readonly text: string } | null;
  /** Pauses or resumes playback. At the end, restarts from the beginning. */
  toggle(): void;
  /** Doubles (1) or halves (-1) the speed. */
  changeSpeed(by: 1 | -1): void;
};

/** Starts and stops recording to a file, for the UI's record key. */
export type RecordingControls = {
  /** Starts recording and resolves with the file's path. Rejects if recording cannot start. */
  start(): Promise<string>;
  /** Stops recording and completes the file. Does nothing if no recording is in progress. */
  stop(): Promise<void>;
  /** Returns the recording in progress, with the bytes written so far, or null. */
  state(): { readonly path: string; readonly since: number; readonly bytes: number } | null;
  /** Notifies the listener when recording starts or stops. If it stopped because of an error, the message is passed. */
  subscribe(listener: (errorMessage: string | null) => void): () => void;
};

/** A store that works with React's `useSyncExternalStore`. `get` returns null until the first snapshot. */
export type MonitorStore = { get(): StackView | null; subscribe(listener: () => void): () => void };

/** A container's log, as the diagnosis reads it. Its lines are not redacted. */
export type FollowedLog = {
  readonly details: ContainerDetails;
  /** The last lines, oldest first. The engine's clock is `skewMs` ahead of ours. */
  readonly lines: readonly TimedLine[];
  readonly skewMs: number;
  /** Whether the last read had to skip lines, because there were too many. */
  readonly isSampled: boolean;
  /** Why the last read failed; null if it succeeded. */
  readonly failure: string | null;
  /** The caller may set this, to be told of new lines. */
  onLines: ((lines: readonly TimedLine[]) => void) | null;
  /** Catches up with the log. Never rejects. */
  read(): Promise<void>;
};

export type Monitor = {
  readonly store: MonitorStore;
  start(): void;
  /**
   * Waits until changed containers have been inspected, then polls all members concurrently. Resolves when each has responded or timed out.
   * With `membersOnly`, it polls the known members without waiting for the engine. With `rediscovers`, it first reads their logins again.
   * Rejects after an internal error in the poll or the assessment. The store then has an unknown verdict that names it.
   */
  refresh(options?: { readonly membersOnly?: true; readonly rediscovers?: true }): Promise<void>;
  /** Sends one test write to each leader; the next snapshot has the result. Does nothing if writes are not permitted. */
  sendTestWrites(): Promise<void>;
  /** Inspects the stack now; the next snapshot has the evidence. Does nothing if the monitor has no inspector. */
  inspect(): Promise<void>;
  /**
   * Reads everything that `status` would, reusing only connections, and publishes none of the evidence. Returns null if
   * the engine or a running member fails to answer, because the snapshot then still has its earlier answer.
   */
  makeFreshReport(options: { readonly isReadOnly: boolean }): Promise<Report | null>;
  /** Follows these containers' logs until a call omits them. Returns those that are available so far, by ID. */
  followLogs(containerIds: readonly string[]): ReadonlyMap<string, FollowedLog>;
  /** Returns the connection and the inspected containers, which hold secrets. */
  readPlatform(): Pick<PlatformWatcher, 'platform' | 'details'> | null;
  listProjectCommands(): readonly ProjectCommand[];
  /** Returns the other folder that the project belongs to, or null. */
  readOtherFolder(): string | null;
  /** Returns the folder of the user's Compose project; null for any other stack. */
  readFolder(): string | null;
  /** Limits resource usage sampling to these containers (those on screen); null samples all. */
  sampleOnly(containerNames: ReadonlySet<string> | null): void;
  /** Makes the next poll measure the containers' CPU and traffic from now on. */
  restartUsageRates(): void;
  /** Polls a healthy stack less often under these conditions. Without a call, it never does. */
  slowDownWhen(conditions: SlowDownConditions): void;
  /**
   * Call this before the process is suspended, and the returned function after it resumes. The store is empty until
   * every member has been polled again, so that old responses are shown neither as current nor as overdue.
   */
  suspend(): () => void;
  /** The snapshots retained since the start. */
  readonly past: SnapshotHistory;
  /** Puts the state of `docker compose watch` into the snapshots. */
  setWatchStatus(status: WatchStatus): void;
  /** Adds one of paws-top's own events to the timeline. */
  addEvent(event: EventInput): void;
  /** Prepends events from before monitoring began, oldest first, skipping any already logged. Takes effect only once. */
  addPastEvents(events: readonly EventInput[], incidentsAmong?: PastIncidentLookup): void;
  stop(): Promise<void>;
};

export type MonitorOptions = {
  readonly connect: () => Promise<Platform>;
  /** Discovers the stack and its members' endpoints among the engine's containers. `stack` is the one monitored so far. */
  readonly discover: (
    platform: Platform,
    details: readonly ContainerDetails[],
    stack: string | null,
    neverInspected?: readonly UninspectedContainer[],
    isThorough?: boolean,
  ) => Promise<DiscoveredStack>;
  readonly openProbe: OpenMemberProbe;
  /** The one cluster to monitor when there are several. Default: all. */
  readonly cluster?: string | null;
  /** Opens the systems' event subscriptions. If omitted, only engine events are pushed. */
  readonly loadSubscriptions?: LoadSubscriptions;
  /** Enables heartbeat writes, which verify that a client can write. Default: no writes. */
  readonly heartbeat?: HeartbeatOptions | null;
  /** Loads the inspector on the first `inspect` call, or after the first poll if it is to run on a schedule. */
  readonly inspector?: {
    readonly load: (options?: { readonly isReadOnly?: boolean }) => Promise<CreateInspector>;
    readonly isContinuous: boolean;
  };
  /** Whether to poll faster after a failure, to time the recovery. Default: true. A caller that only waits does not need it. */
  readonly mayPollFast?: boolean;
  /** Whether to keep a history of metrics. Default: true. A one-off report does not need it. */
  readonly keepsMetrics?: boolean;
  /** Whether a project's start and stop are ordinary events instead of incidents. Default: false. */
  readonly followsProject?: boolean;
  /** Whether to keep past snapshots. Default: false. */
  readonly keepsSnapshots?: boolean;
  /** Reads a stack's unhealed faults from the fault journal. Never rejects. If omitted, the journal is not read. */
  readonly readUnhealed?: (stack: string, engine: string) => Promise<readonly UnhealedFault[]>;
  /** Loads the store of replication links. If omitted, observed links are not saved for later runs. */
  readonly loadLinkArchive?: () => Promise<LinkArchive>;
  readonly findInitiator?: InitiatorLookup;
  /** Whether any paws-top process is making a requested change of the project at this time (epoch ms). */
  readonly isChangeRunning?: (at: number) => boolean;
  readonly intervalMs: number;
  /** The timeout for one request to a member. */
  readonly timeoutMs: number;
  readonly now: () => number;
};

/** Gathers evidence beyond polling for a monitor. */
export type Inspector = {
  /** Takes note of each published state. */
  follow(state: StackState): void;
  /** Never rejects. */
  inspect(): Promise<void>;
  read(): Pick<Snapshot, 'evidence'>;
  readonly followLogs: Monitor['followLogs'];
  stop(): void;
};

export type CreateInspector = (options: {
  readonly isContinuous: boolean;
  readonly getState: () => Partial<Pick<PlatformWatcher, 'platform' | 'details' | 'view'>> & {
    readonly discovered: DiscoveredStack | null;
  };
  readonly onEvidence: () => void;
  readonly emit: (event: EventInput) => void;
  readonly now: () => number;
}) => Inspector;
