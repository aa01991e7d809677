import { defineRiskyFix } from './risky-fix.ts';

type Promotion = {
  /** The replica with the most data. Undefined unless every replica has answered. */
  readonly replica: string | undefined;
  /** Sentinels would undo a promotion that they have not made. */
  readonly hasSentinels: boolean;
};

type Failover = {
  readonly masterName: string;
  /** A Sentinel that answers, while too few do to elect a leader. */
  readonly survivor: string | undefined;
  /** Whether it has a replica to promote. Otherwise it answers NOGOODSLAVE, however often it is asked. */
  readonly hasCandidate: boolean;
  /** Every replica that answers has replica-priority 0. */
  readonly areAllExcluded: boolean;
};

type Reset = { readonly masterName: string; readonly isMasterUp: boolean };

type Redirection = {
  readonly masterName: string;
  readonly master: string;
  readonly quorum: number;
  /** Whether enough Sentinels get no answer from the address that they monitor, which no member has. */
  readonly leadsNowhere: boolean;
};

const emptyMasterWarning = 'without persistence it returns empty, and its replicas copy that';
const compareReplicas = `Start it only if it saves its data, or after a replica has taken over: ${emptyMasterWarning}. INFO replication shows each node's role and offset.`;

export const redisRiskyFixes = {
  /** For a master whose process has ended. */
  promoteReplica: defineRiskyFix<Promotion>({
    precondition: ({ replica, hasSentinels }) => replica !== undefined && !hasSentinels,
    advice: ({ replica }) =>
      `Start it only if it saves its data: ${emptyMasterWarning}. Otherwise run this on ${replica}, and make the other nodes its replicas.`,
    cost: 'the writes that this replica lacks are lost',
    command: () => 'REPLICAOF NO ONE',
    otherwise: () => compareReplicas,
  }),

  /** For a master whose process has ended. SENTINEL FAILOVER needs no votes (redis.io, "Sentinel commands"). */
  forceFailover: defineRiskyFix<Failover>({
    precondition: ({ survivor, hasCandidate }) => survivor !== undefined && hasCandidate,
    advice: ({ survivor }) =>
      `Run this on ${survivor} until it answers OK. Start the old master only afterwards: ${emptyMasterWarning}.`,
    cost: 'the writes that no replica has received are lost',
    command: ({ masterName }) => `SENTINEL FAILOVER ${masterName}`,
    otherwise: ({ areAllExcluded }) =>
      areAllExcluded
        ? `Every replica has priority 0. On one that may take over, run CONFIG SET replica-priority 100. Start the old master only after the failover, or if it saves its data: ${emptyMasterWarning}.`
        : compareReplicas,
  }),

  /** A Sentinel learns of the replicas only from the master, so after a reset without one it could promote none. */
  resetSentinels: defineRiskyFix<Reset>({
    precondition: ({ isMasterUp }) => isMasterUp,
    advice: () => 'Use the action "Reset Sentinels", or run this on each Sentinel, 30 s apart.',
    cost: 'a Sentinel cannot fail over until it has found the replicas again',
    command: ({ masterName }) => `SENTINEL RESET ${masterName}`,
    otherwise: ({ masterName }) =>
      `Wait until Redis has a master again. To list the peers, run: SENTINEL SENTINELS ${masterName}`,
  }),

  monitorAgain: defineRiskyFix<Redirection>({
    precondition: ({ leadsNowhere }) => leadsNowhere,
    advice: ({ masterName, master }) =>
      `Unless ${masterName} is another cluster, run this on every Sentinel, with the address of ${master}.`,
    cost: 'they forget the password and the timeouts, so restore those with SENTINEL SET',
    command: ({ masterName, quorum }) =>
      `SENTINEL REMOVE ${masterName}\nSENTINEL MONITOR ${masterName} ADDRESS PORT ${quorum}`,
    otherwise: ({ masterName }) =>
      `Wait for the failover to end. If it lasts, compare INFO replication on each node with SENTINEL MASTER ${masterName}.`,
  }),
};
