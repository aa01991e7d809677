/** The inputs and the answer of the guard, which every drill and action asks before it touches a container. */
import type { SystemName } from '../base/topology.ts';
import type { Disruption, Remount } from '../platform/storage.ts';

/**
 * `why` is a clause such as `/data is in a tmpfs`. `keepsFiles`: only what the member held in memory is lost. `fix` is
 * the way out, if better storage is not.
 */
export type DataFate =
  | { readonly outcome: 'kept' }
  | { readonly outcome: 'unknown'; readonly why: string }
  | { readonly outcome: 'lost'; readonly why: string; readonly keepsFiles: boolean; readonly fix?: string };

/** The file that a server loads at its next start. It has no name if there is not even a guess. */
type NextFile = { readonly name: string | undefined; readonly isCertain: boolean };

export type MemberData = {
  readonly fates: Readonly<Record<Disruption, DataFate>>;
  /** Each data directory, and the path of the mount that holds it; absent if the directories are unknown. */
  readonly places?: readonly { readonly directory: string; readonly mount: string }[] | undefined;
  /** What becomes of its data if it starts with its configuration file as that is now. */
  readonly nextStart?: DataFate;
  /** For a server that loads one file of its directory: those that it writes now, and the one that a restart loads. */
  readonly files?: readonly string[] | undefined;
  readonly areFilesCertain?: boolean;
  readonly nextFile?: NextFile;
  /** The member saves its data only now and then, so a crash loses what it has received since. */
  readonly isSavedPeriodically: boolean;
  /** The member is configured not to save its data at all. */
  readonly isCache: boolean;
  /** Only a volume suggests that this is data, so its loss is named, but needs no consent. */
  readonly isDoubtful?: boolean;
  /** The member has just said that it holds no data. */
  readonly isEmpty?: boolean;
};

export type ContainerData = {
  /** The name for messages. */
  readonly name: string;
  readonly isRunning: boolean;
  readonly isRemovedOnStop: boolean;
  /** Containers with the same value are replaced together. */
  readonly unit: string;
  /** The data of each system that runs in the container and stores any. */
  readonly data: Readonly<Partial<Record<SystemName, MemberData>>>;
  /** If no such system runs in it: each directory in which another program seems to keep data. */
  readonly stores?: readonly MemberData[];
  /** Its data is in a directory that is named after its host. `isGenerated`: the next container gets another name. */
  readonly hostData?: { readonly directory: string; readonly hostname: string; readonly isGenerated: boolean };
  /** It mounts no named volume, and no folder of the host that could hold data. */
  readonly hasNoVolume?: boolean;
  /** Why the platform did not answer a read, even when asked again. The other fields may then be wrong. */
  readonly failedRead?: string;
};

/** By `storageKeyOf`, which is a container's name. */
export type StackStorage = Readonly<Record<string, ContainerData>>;

export type CrashLoss = { readonly container: string; readonly text: string };

export type ContainerChange = {
  readonly container: string;
  /** `suspend`: it keeps running but does not answer. `wipe`: its data is deleted on purpose, and then copied again. */
  readonly disruption: Disruption | 'suspend' | 'wipe';
  /** Where its replacement mounts something else. */
  readonly remounts?: readonly Remount[];
  /** Its replacement has another data directory. Null stands for a default that is not known. */
  readonly move?: { readonly from: string | null; readonly to: string | null };
  /** The host name that its replacement is given; null if the engine generates one, and absent if that is unknown. */
  readonly hostname?: string | null | undefined;
  /** The file that its replacement loads. */
  readonly nextFile?: NextFile;
  /** Why the data directory of its replacement is unknown. */
  readonly doubt?: string | undefined;
  /** It gets no chance to shut down. */
  readonly isCrash?: boolean;
  /** It keeps running, but cannot reach its peers. */
  readonly isCutOff?: boolean;
};

/** What happens to a stack at one time. */
export type StackChange = {
  readonly containers: readonly ContainerChange[];
  /** What the start of a server would destroy. It may have no container yet. */
  readonly dangers?: readonly Danger[];
  /** What could not be checked about such a start. */
  readonly doubts?: readonly DataDoubt[];
  /** A leader among them hands its role over first, if another member can take it. */
  readonly switchesOverFirst?: boolean;
  /** The user takes the whole stack down. */
  readonly isTakeDown?: boolean;
  /** A system is also asked to change its leader, so any member may have that role by the time it is hit. */
  readonly movesLeader?: boolean;
  /** Clients write first, as in a drill, so a member that is empty now will not be. */
  readonly followsWrites?: boolean;
};

/** What only the user can allow, each by an option of that name. */
export type Harm = 'data-loss' | 'split-brain';

/** `hasFix`: the text ends with the way out, so general advice does not apply. */
export type Danger = { readonly harm: Harm; readonly text: string; readonly hasFix?: true };

/** Why it is unknown whether the member of this name keeps its data. */
export type DataDoubt = { readonly name: string; readonly why: string };

export type GuardAnswer = {
  readonly dangers: readonly Danger[];
  /** What is lost and comes back by itself, and what the guard cannot tell. */
  readonly warnings: readonly string[];
  /** For each warning that is a `DataDoubt`, the name of its member. */
  readonly doubtedMembers?: ReadonlyMap<string, string>;
};
