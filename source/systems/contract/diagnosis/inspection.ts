import type { SystemName } from '../../../base/topology.ts';
import type { ClientProtocol, ClientSettings } from '../../../config/clients/settings.ts';
import type { DeclaredLogin } from '../../../config/project-file.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ReportsBySystem } from '../../../model/by-system.ts';
import type { EntryPointRow, LimitRow } from '../../../model/evidence.ts';
import type { Finding, FindingCode } from '../../../model/finding.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import type { StackState } from '../../../model/view.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { CrashCause } from '../../advice/restart-causes.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import type { FactReads, PolledStack } from './facts.ts';
import type { LinkAttempt, LinkCheck, MemberLink } from './links.ts';
import type { Prerequisites } from './prerequisites.ts';
import type { Rule } from './rule.ts';
import type { CommandCounts, StatementWork } from './work.ts';

/** How a system is inspected: checks that are too expensive for every poll. None of them changes anything. */
export type SystemInspection = {
  /** The system's problems that polling does not show, and the doctor's checks. */
  readonly rules?: readonly Rule[];
  /** The id of the doctor's check that lists the system's other findings, unless it is `SYSTEM.inspection`. */
  readonly verdictCheckId?: `${SystemName}.${string}`;
  /** Lists the entry points to probe, and the limits. */
  inspect?(context: InspectionContext): Promise<SystemFindings>;
  /** Each is called for every running member, even one that does not respond. One that fails does not affect the others. */
  readonly prerequisites?: readonly PrerequisiteReader[];
  /** Returns the healthy members that a failover manager may promote. */
  listCandidates?(context: InspectionContext): readonly string[];
  /** Returns the directory in the container whose disk must not fill up; null if it is unknown. */
  dataDirectory?(platform: Platform, details: ContainerDetails): Promise<string | null>;
  /** Clients' writes fail while the leader's disk is full, although a test write may still fit into a file that exists. */
  readonly needsDiskForWrites?: true;
  /**
   * Lists what a leader holds, so that a later inspection can tell what a failover lost. Null if it is not known now.
   * Pure.
   */
  inventory?(snapshot: Snapshot, leader: string): Inventory | null;
  /** Reads the leader's settings. A drill records what it has tested, and compares the next leader's. @throws StackError */
  readSettings?(leader: MemberAccess, snapshot: Snapshot): Promise<LeaderSettings>;
  /** Reads the settings in effect that do not depend on a member's role. They may hold secrets. @throws StackError */
  readMemberSettings?(member: MemberAccess): Promise<Readonly<Record<string, string>>>;
  /**
   * Returns the phases of a recovery that should end by themselves, such as an election. The key of each is the code of
   * the finding that is shown while it lasts. Pure.
   */
  steps?(snapshot: Snapshot): Partial<Record<FindingCode, TransitionalStep>>;
  /** Connects to a member, or to a proxy in front of it, as a client would. @throws StackError */
  probeAsClient?(access: MemberAccess, purpose: EntryPoint['purpose']): Promise<ProbeOutcome>;
  /** What applications speak to its members; `tcp` for a proxy that forwards anything. Absent if they do not use it. */
  readonly clientProtocol?: ClientProtocol | 'tcp';
  /** Connects with an application's settings to a proxy that is no member. @throws StackError */
  probeProxy?(access: MemberAccess, settings: ClientSettings): Promise<ProbeOutcome>;
  /** Checks whether the member would accept an application that can reach its port. */
  checkLink?(attempt: LinkAttempt): Promise<LinkCheck>;
  /** Loads the queries that tell whether a statement that keeps failing ever succeeds, and why not. */
  readonly loadStatementWork?: () => Promise<StatementWork>;
  /** Reads the error counters of a server that does not log its clients' errors. @throws StackError */
  countCommands?(access: MemberAccess): Promise<CommandCounts>;
  /** Lists the addresses to which its members refer their clients, as a Sentinel does to its master. Pure. */
  listReferrals?(snapshot: Snapshot): readonly string[];
  /** Lists the connections that its members have to other members. Pure. */
  listLinks?(snapshot: Snapshot, report: StackState['report']): readonly MemberLink[];
  /** Lists the addresses to which a proxy's port sends clients without regard to their role. Pure. */
  listBalancedServers?(proxy: MemberAccess, port: number, snapshot: Snapshot): readonly string[];
  /** Adds a cause and a fix to an error. The first match wins, and an error without a match counts all the same. */
  readonly knownErrors?: readonly KnownError[];
  /** What a member logs whenever it is told to stop. If it exits with 0 without that line, it has stopped by itself. */
  readonly stopRequest?: RegExp;
  readonly log: LogRules;
};

/** The input of an inspection. */
export type InspectionContext = PolledStack & {
  /** The containers of all stacks on the engine. */
  readonly allContainers?: readonly ContainerDetails[];
  /** The applications' logins from the project file. */
  readonly logins: readonly DeclaredLogin[];
  /** The system's members that responded to the last poll, even if with an error. */
  readonly members: readonly ExaminedMember[];
  readonly clustersOf: <Name extends SystemName>(system: Name) => readonly ReportsBySystem[Name][];
  /** The inspections of the stack's systems. */
  readonly inspections: ReadonlyMap<SystemName, SystemInspection>;
  /** Whether polling has already found a problem with a member, so that probing it would only add to its log. */
  readonly hasKnownProblem: (system: SystemName, member: string) => boolean;
  readonly facts: FactReads;
};

/** @throws StackError */
export type PrerequisiteReader = (member: ExaminedMember, context: InspectionContext) => Promise<Prerequisites>;

export type SystemFindings = {
  readonly entryPoints?: readonly EntryPoint[];
  readonly gauges?: readonly Gauge[];
  /** What stands in the way of a failover (see `createObstacle`), and anything else that is wrong. */
  readonly findings?: readonly Finding[];
};

/** One way in which clients connect, such as a database and login on a pooler. */
export type EntryPoint = Pick<EntryPointRow, 'member' | 'name' | 'login' | 'purpose'> & {
  /** For a proxy: the system behind it. */
  readonly backend?: SystemName | undefined;
  /** Connects as a client would. @throws StackError with the error that a client would get */
  probe(): Promise<ProbeOutcome>;
};
export type ProbeOutcome = Pick<EntryPointRow, 'result' | 'detail'> &
  Partial<Pick<EntryPointRow, 'purpose' | 'hasTimedOut'>>;

/** As long as the expensive checks find no problem, they are repeated only this often, to save CPU time. */
export const expensiveCheckIntervalMs = 180_000;
export const probeTimeoutMs = 3_000;
export const probePassed: ProbeOutcome = { result: 'ok', detail: null };
export const probeFailed = (detail: string): ProbeOutcome => ({ result: 'failed', detail });
export const probeTimedOut = (detail: string): ProbeOutcome => ({ result: 'failed', detail, hasTimedOut: true });
export const notProbed = (detail: string): ProbeOutcome => ({ result: 'not-probed', detail });

/** How much of a limited resource a member uses, such as client connections. */
export type Gauge = Pick<LimitRow, 'member' | 'name' | 'unit' | 'used' | 'limit'> & {
  /** Judges the gauge with its trend; see `judgeLimit`. Absent if any value is harmless, or if polling reports it. */
  readonly judge?: (row: LimitRow) => readonly Finding[];
};

export type KnownError = {
  /** Matches the server's error. `timeout` matches a probe that got no answer in time. */
  readonly pattern: RegExp | 'timeout';
  readonly cause: string;
  /** A function gets the error's text, which may name the role or the database. */
  readonly fix: string | ((detail: string) => string);
  /** The error may be intended, as when an application already has all its connections, so it only counts as degraded. */
  readonly mayBeIntended?: true;
};

/**
 * Patterns that select the log lines to report as recurring problems, or to quote as the cause of a failure. The patterns
 * for clients do not apply to a member's log: a rejected password in a replica's log is about replication.
 */
export type LogRules = {
  /** Lines that count although their level is below a warning. */
  readonly alsoProblems?: RegExp;
  /** Lines that a healthy stack logs too, and errors that only concern an application's own statements. */
  readonly noise?: RegExp;
  /** The part of the noise that may still tell why a member is in trouble. */
  readonly events?: RegExp;
  /** Lines about the cluster's own machinery, which also affect the verdict. */
  readonly machinery?: RegExp;
  /** Lines that each show a client's work being discarded, which affect the verdict too. */
  readonly lostWork?: RegExp;
  /** Parts of a recurring line that would crowd out its cause. It needs the `g` flag. */
  readonly clutter?: RegExp;
  /** Lines that never explain why a member fails: the errors of one client's session, and the warnings of any start. */
  readonly unrelated?: RegExp;
  /** Lines after which earlier errors no longer apply. */
  readonly recovered?: RegExp;
  /** The members decide another system's failovers, as Sentinels do, and log why they do not replace its leader. */
  readonly decidesFailovers?: true;
  /** Adds a fix to a quoted line. A line is quoted whether or not it is known. */
  readonly knownCauses?: readonly CrashCause[];
  /** Adds a fix to a recurring line of a working member. `knownCauses` is not used there: its fixes may destroy data. */
  readonly recurringCauses?: readonly CrashCause[];
  /**
   * Detects work that is needed once, such as a full copy of the data, but keeps starting over. A line that matches
   * `pattern` begins an attempt, and one that matches `end` shows its success. The server that is copied from is the
   * first group of `pattern`, or else that of the last line that matched `source`. `server` tells apart the servers
   * that share a log.
   */
  readonly attempt?: Readonly<{
    pattern: RegExp;
    source?: RegExp;
    server?: RegExp;
    end?: RegExp;
    name: string;
    fix: string;
  }>;
  /** Lines that show a failover obstacle of another system's member, whose name is the pattern's first group. */
  readonly obstacle?: Readonly<{ pattern: RegExp; system: SystemName; text: string; fix: string }>;
};

export type LeaderSettings = {
  /** The leader's own settings that should be the same on every member. They are shown, so they must hold no secrets. */
  readonly settings: Readonly<Record<string, string>>;
  /** Other things that the next leader must have too, such as `the enabled subscription orders`. */
  readonly names?: readonly string[];
  /** The settings of the whole cluster, as JSON. They are only hashed. */
  readonly shared: unknown;
};

/** A normal phase of a recovery, such as an election, that should be over within `deadlineMs`. */
export type TransitionalStep = {
  readonly name: string;
  readonly deadlineMs: number;
  /** What to check if no member explains the delay in its log. */
  readonly advice: string;
};

/** What a leader holds. `describeLosses` compares two of these from before and after a failover. */
export type Inventory = {
  /** Changes when another server, or another run of the same server, leads. */
  readonly instance: string;
  /** Things that are counted, such as `keys`, by their plural name. */
  readonly counts?: Readonly<Record<string, number>>;
  /** Things that have a name, such as `the logical slot cdc`. */
  readonly names?: readonly string[];
};

/** Smaller counts are not compared, because expiry or the application's own deletes can halve them. */
const minComparableCount = 20;

/** Describes what the leader had before a failover or restart and no longer has. */
export function describeLosses(before: Inventory, after: Inventory): readonly string[] {
  if (before.instance === after.instance) return [];

  const shrunk: string[] = [];
  for (const [name, previous] of Object.entries(before.counts ?? {})) {
    const current = after.counts?.[name] ?? 0;
    if (previous >= minComparableCount && current < previous / 2)
      shrunk.push(`at least ${previous - current} of ${previous} ${name}`);
  }

  const missingNames = (before.names ?? []).filter((name) => !after.names?.includes(name));
  return [...shrunk, ...missingNames];
}
