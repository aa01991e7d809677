/**
 * The contract that each monitored system, such as etcd or Redis, implements. Start reading at the type `System`.
 *
 * A system also merges its types into `TypesBySystem`, and has a key in config/files/project-schema.ts. It imports no other
 * system, except for postgres/index.ts. If it depends on another, its `assess` receives that system's assessment.
 */
import type { ChangeEvent, EventInput, Fact, PushNotification } from '../base/events.ts';
import type { Level } from '../base/levels.ts';
import type { TypesBySystem } from '../base/system-types.ts';
import type { SystemName as Name } from '../base/topology.ts';
import type { MemberAccess } from '../model/access.ts';
import type { DowntimePrediction } from '../model/drills/report.ts';
import type { Finding } from '../model/finding.ts';
import type { FailoverWait } from '../model/presence.ts';
import type { MemberRowBase } from '../model/report.ts';
import type { Snapshot } from '../model/snapshot.ts';
import type { StackState } from '../model/view.ts';
import type { Platform } from '../platform/platform.ts';
import type { SettingPlace } from './advice/setting-places.ts';
import type { OpenProbe, RunningMember } from './clients/connection.ts';
import type { SystemOperations } from './contract/actions/operations.ts';
import type { SystemUndo } from './contract/actions/types.ts';
import type { Cluster, ReplicationLink } from './contract/clusters.ts';
import type { DataRules } from './contract/data-rules.ts';
import type { SystemInspection } from './contract/diagnosis/inspection.ts';
import type { ClientRouteSupport } from './contract/drills/client-route.ts';
import type { DrillSupport } from './contract/drills/drill-support.ts';
import type { LedgerStore } from './contract/drills/ledger-store.ts';
import type { PredictionInput } from './contract/drills/prediction-steps.ts';
import type { DrillExpectation, DrillTarget, UndoStep } from './contract/drills/types.ts';
import type { OpenHeartbeatConnection, OpenWriteTest } from './contract/heartbeat.ts';
import type { RowMetric } from './contract/metrics.ts';
import type { ListPeerReports, SystemPane } from './contract/pane.ts';
import type { RelaySupport } from './contract/relay/types.ts';
import type { ClientQueries } from './contract/sessions.ts';
import type { StatusTableSpec } from './contract/status.ts';
import type { DescribeTopology } from './contract/topology.ts';
import type { DiscoveryRules } from './find/discovery-types.ts';

export type EmitPushNotification = (push: PushNotification) => void;
type MemberAccessList = readonly MemberAccess[];

/** The types specific to one system. The snapshot, report, status and metric types are mapped from those of all systems. */
export type SystemTypes = {
  /** Result types by probe name. The first probe is named after the system and provides the member's `reading`. */
  readonly probeResults: object;
  /** The system's part of the report, as printed by `status --json`. */
  readonly report: {
    readonly verdict: Level;
    /** If omitted, the system counts as writable whenever it has a leader. */
    readonly writable?: boolean | null;
    /** For how long the heartbeat's test writes have gone unacknowledged. Absent if they succeed, or none are sent. */
    readonly unwrittenMs?: number;
    /** The leaders of a sharded cluster. Absent if the cluster has a single leader. */
    readonly masters?: readonly string[];
    readonly members: readonly MemberRowBase[];
  };
  /** Extra data passed to dependent systems along with the report. */
  readonly shared?: unknown;
};

/**
 * The capabilities of a monitored system. A feature belongs here once two systems need it. Features that
 * need a client library are functions that load it lazily, when the first member appears.
 */
export type System<S extends SystemTypes = SystemTypes> = Discoverable &
  Pollable<S> &
  Assessable<S> &
  EventSource<S> &
  Displayable<S> &
  Examinable &
  Changeable<S>;

/** What a system does in a stack. stack/components.ts derives the relations between systems from it. */
export type SystemPurpose =
  /** It stores data and accepts writes. Its `dependsOn` lists the systems that it needs to choose a leader. */
  | { readonly kind: 'store' }
  /** It stores nothing, and only elects the leader of another system. */
  | { readonly kind: 'elector'; readonly of: Name }
  /** It forwards clients. Its `dependsOn` lists the systems that its servers may belong to. */
  | { readonly kind: 'proxy' };

/** What the system is, and how its members are found. */
type Discoverable = {
  readonly title: string;
  /** An abbreviation for narrow layouts. Defaults to the system's key in `systems`. */
  readonly shortTitle?: string;
  /** How to recognize the system's members and connect to them. */
  readonly discovery: DiscoveryRules;
  readonly purpose: SystemPurpose;
  /** The systems without which this one cannot work or fail over. They are assessed first, and `assess` gets the results. */
  readonly dependsOn?: readonly Name[];
  /** The system often has nothing to do with the rest of the stack, so drills and actions on other systems ignore it. */
  readonly mayBeUnrelated?: true;
};

/** How its members are watched. */
type Pollable<S extends SystemTypes> = {
  /** Probe factories by name. A probe connects on its first query, and its timeout applies to each query. */
  readonly probes: {
    readonly [ProbeName in keyof S['probeResults']]: () => Promise<OpenProbe<S['probeResults'][ProbeName]>>;
  };
  /** Probes that a healthy stack needs less often, because what clients would notice is pushed or seen by another probe. */
  readonly slowProbes?: readonly string[];
  /** Names the replicas whose state and lag their primary reports. All of their probes count as slow. */
  readonly listReportedReplicas?: (snapshot: Snapshot) => readonly string[];
  /** The names of further report fields that change on every poll, so that their change is no change of state. */
  readonly counters?: readonly string[];
  /** Subscribes to the system's events for the timeline. It calls `pollFaster` to request faster polling of other systems. */
  readonly subscribe?: (emit: EmitPushNotification, pollFaster: () => void) => Promise<EventSubscription>;
  /** Subscribes to the system's own failure detection and election events, which provide the timing of a drill. */
  readonly subscribeToFailover?: (
    connections: MemberAccessList,
    emit: EmitPushNotification,
  ) => Promise<FailoverSubscription>;
  /**
   * Members report a change up to `ms` late. `of` is the system from which they learn of it, such as Sentinel for
   * Redis.
   */
  readonly reportingDelay?: { readonly ms: number; readonly of?: Name };
};

/** Pure rules that turn a snapshot into a report and findings. */
type Assessable<S extends SystemTypes> = {
  /** Splits the snapshot into this system's named clusters. Omit it if there can only be one. Pure. */
  clusters?(snapshot: Snapshot, clustersOf: (dependency: Name) => readonly Cluster[]): readonly Cluster[];
  /**
   * Groups the names of the servers that are meant to hold the same data. Only a system whose servers may also stand
   * alone has this function. Pure.
   */
  replicationSets?(snapshot: Snapshot): readonly (readonly string[])[];
  /** Pairs each member that replicates at this moment with its source. The monitor remembers that as `seenSources`. Pure. */
  listLiveLinks?(snapshot: Snapshot): readonly ReplicationLink[];
  /** Assesses one cluster: returns its report and the reasons why it is not ok, or null if the stack has none. Pure. */
  assess(snapshot: Snapshot, dependencies: DependencyAssessments, wholeStack: Snapshot): SystemAssessment<S> | null;
  /** Lists the addresses to which the system now sends the clients of another. Pure. */
  listReferrals?(snapshot: Snapshot): readonly string[];
  /** Says where a member's settings must be changed, as far as that is known. Pure. */
  locateSettings?(snapshot: Snapshot, member: string | undefined): readonly SettingPlace[];
  /** How many members can fail at once without an outage; null if a provider handles that. Omit it if it does not apply. */
  canLose?(report: S['report']): number | null;
  /** What `canLose` would be if a doubtful failover works, which a drill may test; null if no failover is in doubt. */
  canLoseAtBest?(report: S['report']): number | null;
  /** Returns the current leader, or null if there is none. Omit it if the system has no leader role. */
  leader?(report: S['report']): string | null;
  /** Lists the members that take writes of their own, although they are in one report with others. */
  standaloneMembers?(report: S['report']): readonly string[];
  /** Whether the report has several servers, of which none is known to share its data with another. */
  hasOnlyIndependentServers?(report: S['report']): boolean;
  /** Whether the leader has ever changed. Omit it if clients do not need to follow the leader. */
  readonly hasLeaderChanged?: (snapshot: Snapshot) => boolean;
};

/** What the timeline and incidents learn from it. */
type EventSource<S extends SystemTypes> = {
  /** Lists the changes between two reports. Changes in member reachability are handled generically for all systems. */
  changes(old: S['report'], now: S['report']): readonly ChangeEvent[];
  /** Whether `now` only seems to end the outage in `old`. It then causes no events, and `old` stays the last known state. */
  isRecoveryUnproven?(old: S['report'] | undefined, now: S['report']): boolean;
  /** Interprets one of the system's own facts, such as `etcd.leader`, for incident tracking. */
  interpretFact?(fact: Fact): FactInterpretation;
  /** Events from before monitoring began, taken from the system's own history and timed by its own clock. */
  readonly pastEvents?: (snapshot: Snapshot) => readonly EventInput[];
};

/** Its views. */
type Displayable<S extends SystemTypes> = {
  /** The system's section in the output of `status`. */
  readonly status: () => Promise<StatusTableSpec<S['report']>>;
  /** The metrics recorded for each member, in graph order. */
  readonly metrics: readonly RowMetric<S['report']['members'][number]>[];
  /** The system's pane on the screen. Omit it if the system is shown in another system's pane. */
  readonly pane?: SystemPane;
  /** Loads the description of a cluster's members and links, for the topology view. If omitted, they are only listed. */
  readonly topology?: () => Promise<{ readonly describeTopology: DescribeTopology<S['report']> }>;
  /** Lists what the other members report about a member, for its detail screen. */
  readonly peerReports?: ListPeerReports;
};

/** The slow reads that go beyond polling. */
type Examinable = {
  /** Checks beyond polling: rules, client probes, limits, and the log. */
  readonly inspection?: () => Promise<SystemInspection>;
  /** Returns the ID of the session that a finding's fix says to end; null if the fix is another. */
  readonly sessionToEnd?: (finding: Finding, snapshot: Snapshot) => string | null;
  /** Loads the queries that inspect a member's client sessions. */
  readonly clients?: () => Promise<ClientQueries>;
};

/** What actions and drills can do to it, and how that is guarded and undone. */
type Changeable<S extends SystemTypes> = {
  /** The actions available for the system, and their impact on its clients. */
  readonly operations: () => Promise<SystemOperations>;
  /** Where a member's data is, and what its loss does to the cluster. Omit it if members store none. */
  readonly data?: () => Promise<DataRules<S['report']>>;
  /** How a drill measures writes. Set for systems that accept writes and for proxies. */
  readonly writes?: DirectWriteSupport | ProxyWriteSupport;
  /** Returns the timer that a pending failover waits for, if any. Pure. */
  readonly failoverWait?: (state: StackState) => FailoverWait | null;
  /** How a relay reads its protocol. Omit it if applications cannot be rehearsed against it. */
  readonly relay?: RelaySupport;
  /** The system's drill targets, drill definitions and downtime predictions. */
  readonly drills?: () => Promise<DrillSupport>;
  /** Faults that are injected by a request to the system, keyed by the names used in journals and drill files. */
  readonly requests?: Readonly<Record<string, SystemRequestFault>>;
  /** Runs the journal's `SystemUndo` steps, by their `action`. */
  readonly undo?: Readonly<Record<string, () => Promise<RunUndo>>>;
};

/** Undoes one change and verifies it; idempotent. Returns what it did, or null if already undone. @throws StackError */
export type RunUndo = (
  step: SystemUndo,
  context: { readonly platform: Platform; readonly access: MemberAccessList },
) => Promise<string | null>;

/** Defines how a drill writes to a system, and how much downtime and data loss are acceptable. */
export type DirectWriteSupport = {
  // Fields of type `undefined` belong to the other kind of write support. They let callers test either kind for them.
  readonly backends?: undefined;
  readonly serversOf?: undefined;
  /** The name of the role that accepts writes. */
  readonly role: string;
  /** The name of the component that accepts writes, if it differs from the system's title. */
  readonly writerName?: string;
  /** Loads the store to which a drill sends its test writes, and from which it reads them back to count lost ones. */
  readonly ledger: () => Promise<(connections: MemberAccessList, run: string) => LedgerStore>;
  /** How `paws-top measure` writes to it; absent if that is not supported. */
  readonly clientRoute?: ClientRouteSupport;
  /** The recovery deadline: the longest allowed write downtime, in ms. */
  readonly targetMs: number;
  /** Whether a failover may lose acknowledged writes. */
  readonly loss: DrillExpectation['loss'];
  /** `heartbeat` overwrites one value every second; `testWrite` makes a single test write that leaves no data behind. */
  readonly heartbeat?: () => Promise<OpenHeartbeatConnection>;
  readonly testWrite?: () => Promise<OpenWriteTest>;
};

/**
 * Defines writes through a proxy. A drill that measures the backend system also writes through the proxy, applies the
 * same targets, and reports a separate result: the downtime as clients see it.
 */
export type ProxyWriteSupport = {
  /** The systems that it can forward writes to. Its backend is the first of them that the stack has. */
  readonly backends: readonly [Name, ...Name[]];
  /**
   * Returns connections to the backend through each proxy, as if the proxy were a backend member. Proxies that forward
   * no writes are omitted. `direct` has the connections that bypass the proxy, with a client's credentials.
   */
  readonly connections: (proxies: readonly RunningMember[], direct: MemberAccessList) => Promise<MemberAccessList>;
  /** Returns the names or addresses of all servers that a proxy may use. Pure. */
  readonly serversOf?: (snapshot: Snapshot, proxy: string) => readonly string[];
  /** Whether the proxies are known to serve something else, such as web servers, and so are no entry point. Pure. */
  readonly leadsElsewhere?: (snapshot: Snapshot) => boolean;
  /** Adds the delay of the proxy's health checks and retries to the backend's prediction. If omitted, nothing is added. */
  readonly predict?: () => Promise<(input: PredictionInput, backend: DowntimePrediction) => DowntimePrediction>;
  readonly role?: undefined;
  readonly ledger?: undefined;
  readonly heartbeat?: undefined;
  readonly testWrite?: undefined;
};

export type FactInterpretation = {
  /** The system that the fact is about. Defaults to the system that reported it. */
  readonly system?: Name;
  /** `detected`: the loss of the leader has been noticed. `elected`: a new leader has taken over. */
  readonly detected?: boolean;
  readonly elected?: boolean;
  /** Whether the system accepts writes from now on. */
  readonly acceptsWrites?: boolean;
};

export type SystemAssessment<S extends SystemTypes = SystemTypes> = {
  readonly report: S['report'];
  readonly reasons: readonly Finding[];
  /** If there are several clusters, the reports of the other ones, for a system that depends on all of them. */
  readonly others?: readonly S['report'][];
  readonly shared?: S['shared'];
};
/** The assessments of the systems that a system depends on. An entry is null if the stack lacks that system. */
export type DependencyAssessments = { readonly [Kind in Name]?: SystemAssessment<TypesBySystem[Kind]> | null };

/** A fault that is injected by a request to the system itself, or that only that system's module can inject. */
export type SystemRequestFault = {
  /** Describes the fault in one sentence, given the names of the affected members. */
  readonly describe: (memberNames: string) => string;
  /** Which clock measures `at` (when the fault took effect) in the result of `run`. If omitted, the request time is used. */
  readonly timestampClock?: 'ours' | 'engine';
  /** The platform's fault that has the same effect on the member. */
  readonly actsLike?: { readonly kind: 'pause' };
  /** The server gets no chance to shut down. */
  readonly isCrash?: true;
  /** The fault moves leadership to another member. */
  readonly movesLeader?: true;
  /** The old leader keeps running, unaware of the change, and may still accept writes. */
  readonly leavesOldPrimary?: true;
  /** Says why the system would refuse paws-top's login for this request, and changes nothing; null if it would not, or is silent. */
  readonly findMissingPermission?: (access: MemberAccessList) => Promise<string | null>;
  /** @throws StackError; `unauthorized` means that nothing was changed */
  readonly run: (target: DrillTarget, context: SystemRequestContext) => Promise<unknown>;
  /** The undo steps to run if the fault is interrupted. They are determined before the request is sent. */
  readonly undo?: (target: DrillTarget, context: SystemRequestContext) => Promise<readonly UndoStep[]>;
};
export type SystemRequestContext = {
  readonly platform: Platform;
  readonly access: MemberAccessList;
  readonly stackState: StackState;
  /** Adds an entry to the drill's timeline. */
  readonly note: (source: string, text: string, at: number) => void;
};

export type EventSubscription = {
  /** Sets the members to listen to, replacing the previous list. */
  follow(connections: MemberAccessList): void;
  /** Polls the system more often for a while. */
  pollFaster?(): void;
  close(): void;
};

export type FailoverSubscription = { close(): void };
