/** A fact is something about a member that polling does not read. Rules get their facts from evidence/rules/. */
import type { SystemName } from '../../../base/topology.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Finding } from '../../../model/finding.ts';
import type { StackState } from '../../../model/view.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { TimedLine } from '../../../platform/log-lines.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import type { ReadFailureCollector } from '../../clients/read-failures.ts';

/** A fact is read only when a rule asks for it, and once for all rules. Its value holds no password. */
export type MemberFact<T> = {
  /** Identifies the fact, such as `redis.settings`. */
  readonly name: string;
  /** Names it in the list of what was not checked. */
  readonly describe: (member: string) => string;
  /** A costly fact is reused for this long, unless its system's members change, or a rule finds a problem in it. */
  readonly maxAgeMs?: number;
  /** Defaults to `probeTimeoutMs`. */
  readonly timeoutMs?: number;
  /** Changes nothing. @throws StackError */
  read(member: ExaminedMember, context: FactContext): Promise<T>;
};

/** Its `StackState` comes from polling alone, without the results of earlier inspections. */
export type PolledStack = StackState & {
  readonly platform: Platform;
  readonly access: readonly MemberAccess[];
  /** The stack's containers, including those of its applications. */
  readonly containers: readonly ContainerDetails[];
  /** False if the user has turned the probes of entry points off. */
  readonly probesClients?: boolean;
  /** Collects what could not be checked, and why. */
  readonly unchecked: ReadFailureCollector;
};

export type FactContext = PolledStack & {
  readonly inspections: ReadonlyMap<
    SystemName,
    { probeAsClient?(access: MemberAccess, purpose: 'reads'): Promise<unknown> }
  >;
  readonly readLog: (details: ContainerDetails) => Promise<RecentLog>;
};

export type MemberId = { readonly system: SystemName; readonly name: string };

/**
 * Returns null if the fact is not known. A rule that asks for a fact that has not been read runs again once it has. If
 * the read fails, the fact stays unknown, and is listed as not checked. So null must never lead to a finding.
 */
export type ReadFact = <T>(fact: MemberFact<T>, member: MemberId) => T | null;

/** The reads of one inspection. */
export type FactReads = {
  /** Runs a pure function until the facts that it asks for have been read. It may get them from an earlier inspection. */
  settle<T>(use: (read: ReadFact) => T): Promise<T>;
  /** Like `settle`, but whatever is more than a note is confirmed with facts from this inspection. */
  judge<T extends Pick<Finding, 'code'> & Partial<Finding>>(
    rule: (read: ReadFact) => readonly T[],
  ): Promise<readonly T[]>;
};

/** The values of facts by `toFactKey`. */
export type FactValues = Readonly<Record<string, unknown>>;

export const toFactKey = (fact: Pick<MemberFact<unknown>, 'name'>, { system, name }: MemberId): string =>
  `${fact.name} of ${system} ${name}`;

/** `now` is the current time by the log's clock. */
type RecentLog = Readonly<{ lines: readonly TimedLine[]; now: number }>;

/** The last few minutes of a member's log, also if it has stopped. Null without a container. */
export const recentLog: MemberFact<RecentLog | null> = {
  name: 'log',
  describe: (member) => `the log of ${member}`,
  read: async ({ details }, { readLog }) => details && readLog(details),
};
