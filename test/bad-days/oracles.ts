/** Judges the screen and the plan by what Docker, the members and the client say. */
import type { MemberFacts } from './client-program.ts';
import { listMembers, type Store, type System, stores, systems } from './members.ts';
import { type Containers, isReachable, isUp } from './stack.ts';
import { hasCompleteCopy, type WriteRecord } from './writes.ts';

export type Observation = {
  readonly containers: Containers;
  /** Only the members that answered on the stack's network. */
  readonly members: Readonly<Record<string, MemberFacts>>;
  readonly canWrite: Readonly<Record<Store, boolean>>;
};

/** What the top of the screen says. */
export type Claims = {
  readonly verdict: string;
  /** A system's tolerance, or `down`. A system without either has no entry. */
  readonly systems: Readonly<Partial<Record<System, number | 'down'>>>;
  readonly firstReason: string;
};

export type Problem = {
  readonly code:
    | 'missed-outage'
    | 'false-outage'
    | 'tolerance-too-high'
    | 'false-ok'
    | 'two-leaders'
    | 'no-plan'
    | 'plan-failed'
    | 'waited-in-vain'
    | 'stopped-after-changes'
    | 'no-fix'
    | 'ended-maintenance'
    | 'not-recovered'
    | 'lost-writes'
    | 'screen-exited'
    | 'internal-error'
    | 'not-settled'
    | 'aborted';
  readonly text: string;
};

export function parseClaims(screen: string): Claims {
  const [header = '', secondLine = ''] = screen.split('\n');
  // A wide header says `etcd can lose 1`, and a narrower one `can lose 1 etcd, 1 pg`.
  const longForm = header.replaceAll(/(\d+) (etcd|pg|redis|sentinel)\b/g, '$2 can lose $1');
  const entries = [...longForm.matchAll(/\b(etcd|pg|redis|sentinel) (?:can lose )?(\d+|✖)/g)];
  return {
    verdict: /^ \S ([A-Z]+)\b/.exec(header)?.[1] ?? 'none',
    systems: Object.fromEntries(
      entries.map(([, name, value]) => [name === 'pg' ? 'patroni' : name, value === '✖' ? 'down' : Number(value)]),
    ),
    firstReason: secondLine.startsWith(' ') ? secondLine.trim() : '',
  };
}

export const listLeaders = ({ members }: Observation, system: System): string[] =>
  listMembers(system).filter((member) => members[member]?.isLeader);

const countWorking = ({ members }: Observation, system: System): number =>
  listMembers(system).filter((member) => members[member]?.isWorking).length;

export const listSyncStandbys = (observation: Observation): string[] =>
  listLeaders(observation, 'patroni')
    .flatMap((leader) => observation.members[leader]?.syncStandbys ?? [])
    .filter((standby) => standby in observation.members);

export const isInMaintenance = ({ members }: Observation): boolean =>
  Object.values(members).some((member) => member.isInMaintenance);

const majority = 2;

/** Returns how many members each system can lose at most, whichever they are, and still accept writes. */
export function computeTolerances(observation: Observation): Record<System, number> {
  const { canWrite } = observation;
  const spareEtcd = countWorking(observation, 'etcd') - majority;
  const spareSentinels = countWorking(observation, 'sentinel') - majority;
  const canPatroniFailOver = canWrite.patroni && spareEtcd >= 0 && !isInMaintenance(observation);
  const canRedisFailOver = canWrite.redis && spareSentinels >= 0;
  const redisReplicas = countWorking(observation, 'redis') - listLeaders(observation, 'redis').length;
  return {
    etcd: Math.max(0, spareEtcd),
    // In synchronous mode, Patroni promotes only a synchronous standby (Patroni docs, replication_modes.rst).
    patroni: canPatroniFailOver ? listSyncStandbys(observation).length : 0,
    redis: canRedisFailOver ? redisReplicas : 0,
    sentinel: Math.max(0, spareSentinels),
  };
}

export function judgeClaims(claims: Claims, observation: Observation): Problem[] {
  return [
    ...judgeOutage(claims, observation),
    ...judgeTolerances(claims, observation),
    ...(claims.verdict === 'OK' ? judgeLeaders(observation) : []),
  ];
}

export const judgeLeaders = (observation: Observation): Problem[] =>
  stores
    .map((store) => listLeaders(observation, store))
    .filter((leaders) => leaders.length > 1)
    .map((leaders) => ({ code: 'two-leaders', text: `the stack is called OK, but ${leaders.join(' and ')} lead` }));

function judgeOutage({ verdict, systems: claimed, firstReason }: Claims, observation: Observation): Problem[] {
  const { canWrite, containers } = observation;
  const failing = stores.filter((store) => !canWrite[store]);
  // Like DOWN, STARTING promises the clients nothing. A start that stalls loses that title by itself.
  const saysDown =
    verdict === 'DOWN' || verdict === 'STARTING' || (verdict === 'STOPPED' && !Object.values(containers).some(isUp));
  if (failing.length > 0 && !saysDown)
    return [{ code: 'missed-outage', text: `${verdict}, but the client cannot write to ${failing.join(' and ')}` }];

  // A split brain is rightly DOWN although writes succeed, and so is an etcd that itself rejects writes.
  const sound = stores.filter((store) => canWrite[store] && listLeaders(observation, store).length <= 1);
  const accused = sound.filter((store) => claimed[store] === 'down');
  if (accused.length > 0)
    return [{ code: 'false-outage', text: `${accused.join(' and ')} shown as down, but the client can write` }];

  const isSound = sound.length === stores.length && countWorking(observation, 'etcd') >= majority;
  if (isSound && (verdict === 'DOWN' || verdict === 'STOPPED' || /\bwrites fail\b/.test(firstReason)))
    return [{ code: 'false-outage', text: `${verdict} (${firstReason}), but the client can write` }];
  return [];
}

function judgeTolerances(claims: Claims, observation: Observation): Problem[] {
  const tolerances = computeTolerances(observation);
  const problems: Problem[] = [];
  for (const system of systems) {
    const claimed = claims.systems[system];
    if (typeof claimed !== 'number' || claimed <= tolerances[system]) continue;
    problems.push({ code: 'tolerance-too-high', text: `${system} can lose ${tolerances[system]}, not ${claimed}` });
  }
  return problems;
}

/** What the sequence has done, and has last seen. */
export type History = {
  readonly writes: Readonly<Record<Store, WriteRecord>>;
  readonly deletedVolumes: Set<string>;
  /** Patroni's synchronous standbys when it last accepted a write. */
  syncStandbys: readonly string[];
  isInMaintenance: boolean;
};

/** Whether an election or a demotion is still to come. */
export function isChangeDue({ containers, canWrite }: Observation, history: History): boolean {
  const countReachable = (members: readonly string[]) => members.filter((name) => isReachable(containers[name])).length;
  const hasMajority = (system: System) => countReachable(listMembers(system)) >= majority;
  const isRedisDue = !canWrite.redis && hasMajority('sentinel') && countReachable(listMembers('redis')) > 0;
  if (isRedisDue || history.isInMaintenance) return isRedisDue;
  if (canWrite.patroni) return !hasMajority('etcd');

  const candidates = [history.writes.patroni.lastLeader ?? '', ...history.syncStandbys];
  return hasMajority('etcd') && countReachable(candidates) > 0;
}

/** Returns why the plan may stop instead of recovering the stack, or null if it must not. */
export function findReasonToStop({ writes, deletedVolumes, syncStandbys }: History): string | null {
  const survivors = listMembers('etcd').filter((member) => !deletedVolumes.has(member));
  if (survivors.length < majority) return "etcd's survivors have no quorum";

  const incomplete = stores.find((store) => !hasCompleteCopy(writes[store]));
  if (incomplete !== undefined) return `no remaining volume of ${incomplete} has all writes`;

  const candidates = [writes.patroni.lastLeader ?? '', ...syncStandbys];
  const hasCandidate = candidates.some((member) => !deletedVolumes.has(member));
  return hasCandidate ? null : 'neither the leader of Patroni nor its synchronous standby has a volume';
}
