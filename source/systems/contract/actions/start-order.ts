/** The types with which a system orders the start of its members, so that the newest data survives. */

import type { SystemName } from '../../../base/topology.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Danger, DataDoubt } from '../../../model/guard.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { FileEntry, FileReading } from '../../../platform/files.ts';
import type { ReadContainerFile } from '../../find/discovery-types.ts';
import type { Patience } from './patience.ts';
import type { ActionRunContext } from './types.ts';

/** A member before a start, whether or not it has a container. Holds secrets. Every read throws StackError. */
export type StoredMember = {
  readonly name: string;
  /** The name that its container has, or will have. */
  readonly container: string;
  readonly project: string | null;
  readonly system: SystemName;
  /** The names and addresses by which its peers may know it, in lower case. */
  readonly aliases: readonly string[];
  /** `suspended`: it is paused or cut off from its network, and keeps what it has in memory. */
  readonly state: 'running' | 'suspended' | 'stopped';
  /** The planned change will start, unpause or reconnect it. This does not say whether it runs now; `state` does. */
  readonly isStarted: boolean;
  /** It runs, but may lack its role: its start script may be waiting, or the last start was interrupted. */
  readonly isAwaited?: boolean;
  readonly startup: Pick<ContainerDetails, 'argv' | 'env' | 'workingDirectory' | 'origin'>;
  /** Its last run, in epoch ms; null if it has no container that has run. */
  readonly run: { readonly startedAt: number; readonly endedAt: number | null; readonly isCleanExit: boolean } | null;
  /** Its first named volume, if none of the named volumes that it declares exists; otherwise null. */
  readonly missingVolume: string | null;
  /** Reads one of its configuration files. */
  readonly readSettings: ReadContainerFile;
  /** The paths of its writable mounts, where its data may be if its settings do not show the place. */
  readonly mountPaths?: readonly string[];
  /** Takes absolute paths. A missing file is null. By default, it reads only the beginning of a large file. */
  readonly readFiles: (paths: readonly string[], reading?: FileReading) => Promise<readonly (FileEntry | null)[]>;
  /** Whether a mount that may be its data directory has files. */
  hasMountedFiles?(): Promise<boolean>;
  /** Null unless it can be queried. */
  findAccess(): Promise<MemberAccess | null>;
};

export type StartContext = Pick<ActionRunContext, 'dependencies' | 'log' | 'signal' | 'isAccepted'> & {
  readonly patience?: Patience;
};

/** `saveData` keeps what the containers have now as an automatic snapshot. */
export type TaskContext = StartContext & { saveData(containers: readonly string[]): Promise<void> };

/** Work between two stages. `what` completes "waiting until". */
export type StartTask = { readonly what: string; run(context: TaskContext): Promise<void> };

/** Containers that start together. The next stage begins when the task is done. */
export type StartStage = { readonly containers: readonly string[]; readonly task?: StartTask | undefined };

export type StartOrder = {
  readonly stages: readonly StartStage[];
  /** Sentences for the plan. `losses` need the user's consent. */
  readonly effects: readonly string[];
  readonly losses: readonly string[];
  /** For the guard: the harm that the start would do, and what could not be checked. */
  readonly dangers: readonly Danger[];
  readonly doubts: readonly DataDoubt[];
  /** The members among which the user must choose, because the evidence does not show which has the newest data. */
  readonly candidates: readonly string[];
  /** Members with the newest data that the change leaves out. Starting them too would answer the refusal. */
  readonly lacking: readonly string[];
  /** The containers whose different data the start may overwrite. That data is first saved as an automatic snapshot. */
  readonly overwritten: readonly string[];
  /** Files with which a server could not start. They are deleted once that snapshot has them. */
  readonly damagedFiles: readonly { readonly container: string; readonly path: string }[];
  /** Records in the journal that the start has begun and ended. A system leaves this out. */
  readonly journal?: { begin(): Promise<void>; end(): Promise<void> };
};

/** The members may start in any order, and there is nothing to warn of. */
export const anyOrder: StartOrder = {
  stages: [],
  effects: [],
  losses: [],
  dangers: [],
  doubts: [],
  candidates: [],
  lacking: [],
  overwritten: [],
  damagedFiles: [],
};

/** `members` has the members of all systems. `leader` is the one with the newest data, according to the user. */
export type OrderStart = (members: readonly StoredMember[], leader: string | null) => Promise<StartOrder>;

/** Refuses the start, because it would lose data. `text` must end with what the user can do instead. */
export const refuseStart = (text: string): StartOrder => ({
  ...anyOrder,
  dangers: [{ harm: 'data-loss', text, hasFix: true }],
});

/** A member that the user may choose. `holds` completes a sentence that begins with its name, such as `has 120 keys`. */
export type Candidate = { readonly name: string; readonly holds: string };

/** The one answer to every start that lacks proof of who has every write. `why` is a clause. */
export function askForLeader(why: string, candidates: readonly Candidate[]): StartOrder {
  const holdings = candidates.map(({ name, holds }) => `${name} ${holds}`).join('; ');
  const fix = 'Choose with paws-top up --leader NAME; the data of the others is first saved as a snapshot';
  const text = `cannot tell which member has every write: ${why} (${holdings}). ${fix}`;
  return { ...refuseStart(text), candidates: candidates.map(({ name }) => name) };
}

/** Merges the orders of independent clusters. Their first stages run side by side, then their second, and so on. */
export function mergeStartOrders(orders: readonly StartOrder[]): StartOrder {
  const stageCount = Math.max(0, ...orders.map(({ stages }) => stages.length));
  const stages = Array.from({ length: stageCount }, (_, index) =>
    mergeStages(orders.map((order) => order.stages[index]).filter((stage) => stage !== undefined)),
  );
  return {
    stages,
    effects: orders.flatMap(({ effects }) => effects),
    losses: orders.flatMap(({ losses }) => losses),
    dangers: orders.flatMap(({ dangers }) => dangers),
    doubts: orders.flatMap(({ doubts }) => doubts),
    candidates: orders.flatMap(({ candidates }) => candidates),
    lacking: orders.flatMap(({ lacking }) => lacking),
    overwritten: orders.flatMap(({ overwritten }) => overwritten),
    damagedFiles: orders.flatMap(({ damagedFiles }) => damagedFiles),
  };
}

function mergeStages(stages: readonly StartStage[]): StartStage {
  const containers = stages.flatMap((stage) => stage.containers);
  const tasks = stages.map(({ task }) => task).filter((task) => task !== undefined);
  if (tasks.length === 0) return { containers };

  async function run(context: TaskContext): Promise<void> {
    // A task that fails must not leave another running after the plan has ended.
    const results = await Promise.allSettled(tasks.map((task) => task.run(context)));
    const failure = results.find((result) => result.status === 'rejected');
    if (failure !== undefined) throw failure.reason;
  }
  return { containers, task: { what: tasks.map(({ what }) => what).join(', and '), run } };
}

export const listStartedContainers = (members: readonly Pick<StoredMember, 'container' | 'isStarted'>[]): string[] =>
  members.filter(({ isStarted }) => isStarted).map(({ container }) => container);

/** Says that a member has no data, as a clause. */
export const describeEmptyMember = ({ name, missingVolume }: Pick<StoredMember, 'name' | 'missingVolume'>): string =>
  missingVolume === null ? `${name} has no stored data` : `${name} has no data: the volume ${missingVolume} is missing`;

/**
 * Says what becomes of each member without data. Only a missing volume needs the user's consent, because a member that
 * declares no volume loses its data by design.
 */
export function describeEmptyMembers(
  members: readonly Pick<StoredMember, 'name' | 'missingVolume'>[],
  outcome: string,
): Pick<StartOrder, 'effects' | 'losses'> {
  const describe = (member: (typeof members)[number]): string => `${describeEmptyMember(member)}. ${outcome}`;
  return {
    effects: members.filter(({ missingVolume }) => missingVolume === null).map(describe),
    losses: members.filter(({ missingVolume }) => missingVolume !== null).map(describe),
  };
}

/** Long enough for Sentinel's default down-after time, its TILT mode and a second attempt at a failover. */
export const startTaskTimeoutMs = 150_000;
