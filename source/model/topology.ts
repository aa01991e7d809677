/** Who sends writes to whom, and who replicates from whom. Drill reports store these types. */
import type { Level } from '../base/levels.ts';

export type TopologyNode = {
  /** Unique in the topology. For a member it is also its row key. */
  readonly key: string;
  readonly kind: 'client' | 'service' | 'proxy' | 'member';
  readonly name: string;
  readonly host: string | null;
  readonly isLeader: boolean;
  readonly level: Level;
  /** Its role and traffic, or what is wrong with it; most important first. */
  readonly facts: readonly string[];
};

export type TopologyLink = {
  /** Node keys. `from` is null if a replica's upstream is not a member. */
  readonly from: string | null;
  readonly to: string;
  /** Nothing flows over a `broken` link. A `wrong` one leads writes to a member that must not get them. */
  readonly state: 'ok' | 'broken' | 'wrong';
  readonly facts: readonly string[];
};

export type TopologyCluster = {
  readonly system: string;
  readonly title: string;
  readonly level: Level;
  /** For a database, the first fact says whether clients can write. */
  readonly facts: readonly string[];
  readonly members: readonly TopologyNode[];
};

/** A database cluster with all that belongs to it. */
export type TopologyGroup = TopologyCluster & {
  /** The rows of clients, Services and proxies above the members, from the top. */
  readonly tiers: readonly (readonly TopologyNode[])[];
  readonly routes: readonly TopologyLink[];
  readonly replication: readonly TopologyLink[];
  /** The clusters that elect its leader, such as etcd or the Sentinels. */
  readonly coordinators: readonly TopologyCluster[];
};

export type Topology = readonly TopologyGroup[];
