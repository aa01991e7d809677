import type { MemberAccess } from '../../model/access.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ExaminedMember } from '../clients/connection.ts';

/** What the guard needs to know about a system that stores data. `Report` is that of one cluster. */
export type DataRules<Report = never> = {
  /** Asks the running server if it can, and else reads the configuration. @throws StackError */
  locate(member: LocatedMember): Promise<DataLocation>;
  /** The data directory that these settings select, unless a configuration file overrides it; null if they select none. */
  findDeclaredDirectory(settings: ServerSettings): string | null;
  /** Whether a second server with the same declared directory may be harmless. */
  mayShareDirectory?(settings: ServerSettings): boolean;
  /** Whether the running member is known to hold nothing that could be lost. @throws StackError */
  isEmpty?(access: MemberAccess): Promise<boolean>;
  /** Completes "a crash of NAME" with what the system discards by design; null if nothing. @throws StackError */
  describeCrashLoss?(access: MemberAccess): Promise<string | null>;
  /** For a system that may keep its data only in memory: asks a member without a container. Null if it does not tell. */
  ask?(access: MemberAccess): Promise<DataLocation | null>;
  /** Whether a member that starts without its data copies it from its peers. */
  refills(report: Report, keepsFiles: boolean): 'yes' | 'no' | 'unknown';
  /** Asks the servers why a member could not copy its data from `source` now; null if nothing shows that. @throws StackError */
  findCopyObstacle?(member: ExaminedMember, source: MemberAccess): Promise<string | null>;
  /** The members that the others copy from. The default is the system's leader. */
  sources?(report: Report): readonly string[];
  /** The members that are known to copy from a source. The default is all other members. */
  copies?(report: Report): readonly string[];
  /** Set if all members are equal, and a majority must keep its data. */
  quorum?(report: Report): { readonly voters: readonly string[]; readonly needed: number };
  /** A leader that returns without its data gives up its role, instead of passing the loss on to its replicas. */
  readonly emptyLeaderStepsDown?: true;
  /** Whether a standby takes over while the leader is away, and the leader then returns as a second one; null if unknown. */
  leavesTwoLeaders?(report: Report, snapshot: Snapshot): boolean | null;
};

export type ServerSettings = Pick<ContainerDetails, 'argv' | 'env'>;

/** `access` is null if the member cannot be queried. */
export type LocatedMember = {
  readonly platform: Platform;
  readonly details: ContainerDetails;
  readonly access: MemberAccess | null;
};

export type DataLocation = {
  /** The member needs every one of these. A relative path starts at the container's working directory. Null if unknown. */
  readonly directories: readonly string[] | null;
  /** When the member writes its data there. The default is `always`. */
  readonly saves?: 'always' | 'periodically' | 'never';
};
