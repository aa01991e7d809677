import { formatLag, formatRate } from '../../base/format.ts';
import type { StackState } from '../../model/view.ts';

/** A member as its system describes it. The topology view itself adds whether the member runs and answers. */
export type DescribedMember = {
  readonly name: string;
  /** Its role and traffic, most important first. */
  readonly facts: readonly string[];
  readonly isLeader?: boolean;
  /** Why the member cannot do its work, although it answers. */
  readonly problem?: string | undefined;
  /** For a replica. `name` is null if the upstream is unknown. */
  readonly upstream?: DescribedLink & { readonly name: string | null };
  /** For a proxy: the names or addresses of all servers that it may use, and its current routes. */
  readonly servers?: readonly string[];
  readonly routes?: readonly (DescribedLink & { readonly name: string; readonly carries?: 'writes' | 'reads' })[];
};

type DescribedLink = { readonly facts: readonly string[]; readonly isBroken?: boolean };

export type DescribedCluster = {
  /** A coordinator is drawn beside the database that depends on it. */
  readonly kind: 'database' | 'proxy' | 'coordinator';
  readonly facts?: readonly string[];
  /** The cluster uses a coordinator that is not monitored, so it has no link to the stack's coordinator. */
  readonly hasOwnCoordinator?: boolean;
  /** It is not meant to accept writes. */
  readonly isReadOnly?: boolean;
  readonly members: readonly DescribedMember[];
};

/**
 * Describes one cluster for the topology view. Pure. It is declared as a method, because TypeScript then lets a
 * function for one system's report stand in a list for all systems.
 */
export type DescribeTopology<Report> = {
  describe(report: Report, state: StackState): DescribedCluster;
}['describe'];

export const lagFacts = (bytes: number | null): readonly string[] =>
  bytes === null ? [] : [`lag ${formatLag(bytes)}`];

export const rateFacts = (rate: number | null, unit: string): readonly string[] =>
  rate === null ? [] : [`${formatRate(rate)} ${unit}`];

/** Names a PostgreSQL standby's kind of replication, from its role. */
export function syncModeOf(role: string | null): string {
  if (role === 'sync_standby') return 'sync';
  if (role === 'quorum_standby') return 'quorum';
  return 'async';
}
