/** A rule finds one problem. It is a pure function of the last poll and of the facts that it asks for. */
import type { SystemName } from '../../../base/topology.ts';
import type { MembersBySystem, ProbeResults, ReportsBySystem } from '../../../model/by-system.ts';
import type { Finding, FindingCode } from '../../../model/finding.ts';
import type { StackState } from '../../../model/view.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { Check } from './check.ts';
import type { MemberFact, ReadFact } from './facts.ts';

export type Rule<S extends SystemName = SystemName> = VerdictRule<S> | CauseRule<S> | CheckRule<S>;

/** Runs in every inspection, and its findings join the verdict. */
export type VerdictRule<S extends SystemName> = {
  readonly when: 'always';
  find(input: RuleInput<S>): readonly Finding[];
};

/** Runs for each cluster that has an unexplained problem with one of its codes, so it costs a healthy stack nothing. */
export type CauseRule<S extends SystemName> = {
  readonly when: 'trouble';
  /** The codes of the findings that follow from the cause. */
  readonly explains: readonly FindingCode[];
  /** Returns only what it has confirmed. */
  find(input: RuleInput<S>): readonly Cause[];
};

/** A check of the doctor. What it finds `bad` can reach the verdict in two ways. */
export type CheckRule<S extends SystemName> = Check & {
  readonly when: 'doctor';
  /** It also runs in trouble, to find the cause of these findings. */
  readonly explains?: readonly FindingCode[];
  /** It also runs in every inspection, to add a note. */
  readonly addsNote?: true;
  find?(input: RuleInput<S>): readonly Finding[];
};

/** A cause without `member` or `members` is about the whole cluster. */
export type Cause = Pick<Finding, 'code' | 'member' | 'members' | 'text' | 'evidence' | 'fix' | 'risk'>;

export type RuleInput<S extends SystemName = SystemName> = StackState & {
  /** The system's members, also those that have stopped. In trouble, only those of the cluster. */
  readonly members: readonly Subject<S>[];
  /** In trouble, the responding members that the cluster needs to choose a leader, such as etcd's. */
  readonly coordinators: readonly Subject[];
  /** In trouble, the cluster's problems that the rule could explain. */
  readonly problems: readonly Finding[];
  readonly platform: Pick<Platform, 'hasChangingAddresses' | 'openFiles' | 'clientEnvironment'>;
  readonly membersOf: <Name extends SystemName>(system: Name) => readonly Subject<Name>[];
  readonly clustersOf: <Name extends SystemName>(system: Name) => readonly ReportsBySystem[Name][];
  readonly read: ReadFact;
  /** Reads a fact of those `members` that respond, and returns each one for which it is known, with its `value`. */
  readonly readEach: <T, Member extends Subject>(
    fact: MemberFact<T>,
    members: readonly Member[],
  ) => readonly (Member & { readonly value: NonNullable<T> })[];
};

/** A member as a rule sees it. */
export type Subject<S extends SystemName = SystemName> = {
  readonly system: S;
  readonly name: string;
  /** Null for a member that is known only by its address, or whose container is missing. */
  readonly details: ContainerDetails | null;
  readonly polled: MembersBySystem[S][number];
  /** Its answer to the last poll; null if there was none. */
  readonly status: ProbeResults[S] | null;
  /** It runs and has its network, or has no container. */
  readonly isRunning: boolean;
  /** It runs, and answered the last poll, even if with an error. */
  readonly isResponding: boolean;
  /** It responds, and polling has found no problem with it. */
  readonly isHealthy: boolean;
};

export const namesOf = (members: readonly { readonly name: string }[]): string[] => members.map(({ name }) => name);
