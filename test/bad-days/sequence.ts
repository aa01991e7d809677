/** Derives a sequence of faults from a seed. */
import { createRandom, type Random } from '../changes/compose/differential/design.ts';
import { type System, systems } from './members.ts';

/** `morning-after` adds lost volumes, a lost network and Patroni's maintenance mode. */
export const modes = ['faults', 'morning-after'] as const;
export type Mode = (typeof modes)[number];

/**
 * A member by its role when the sequence begins, so that a seed means the same after any earlier failover. Rank 0 is the
 * leader, and Patroni's rank 1 is its synchronous standby.
 */
export type Target = { readonly system: System; readonly rank: number };

type MemberFaultKind = 'kill' | 'stop' | 'pause' | 'disconnect' | 'remove' | 'delete-volume';
type StackFaultKind = 'power-cut' | 'restart-engine' | 'remove-network' | 'maintenance';

export type Fault = {
  readonly kind: MemberFaultKind | StackFaultKind;
  /** Empty for a fault of the whole stack. */
  readonly targets: readonly Target[];
  /** Whether the stack settles, and is judged, before the next fault. It always does after the last one. */
  readonly settles?: boolean;
};

export type Sequence = {
  readonly name: string;
  /** A sequence that is written by hand has none. */
  readonly seed?: number;
  readonly faults: readonly Fault[];
  readonly recovery: 'screen' | 'up';
};

export type SequenceOptions = { readonly mode: Mode; readonly restartsEngine: boolean };

type Condition = 'running' | 'paused' | 'stopped' | 'removed';
type Member = Target & { condition: Condition; isConnected: boolean };

/** What the faults so far have done, so that each further fault has an effect. */
type Draft = { readonly random: Random; readonly members: readonly Member[]; readonly focus: System };

const isUp = ({ condition }: Member): boolean => condition === 'running' || condition === 'paused';
const exists = ({ condition }: Member): boolean => condition !== 'removed';

const appliesTo: Readonly<Record<(typeof ordinaryKinds)[number], (member: Member) => boolean>> = {
  kill: isUp,
  stop: isUp,
  pause: ({ condition }) => condition === 'running',
  disconnect: (member) => exists(member) && member.isConnected,
  remove: exists,
};

const ordinaryKinds = ['kill', 'kill', 'stop', 'stop', 'pause', 'pause', 'disconnect', 'disconnect', 'remove'] as const;
const weightedSystems = ['redis', 'redis', 'redis', 'patroni', 'patroni', 'etcd', 'sentinel'] as const;
const weightedRanks = [[0], [0], [0], [1], [1], [2], [1, 2], [0, 1]];
const weightedRanksOfVolumes = [[0], [0], [0], [0], [1], [2], [1, 2], [0, 1]];

export function generateSequence(seed: number, { mode, restartsEngine }: SequenceOptions): Sequence {
  const random = createRandom(`${mode} ${seed}`);
  const members = systems.flatMap((system) =>
    [0, 1, 2].map((rank): Member => ({ system, rank, condition: 'running', isConnected: true })),
  );
  const draft: Draft = { random, members, focus: random.pick(weightedSystems) };
  const recovery = random.chance(0.75) ? 'screen' : 'up';
  const count = random.pick([2, 3, 3, 4]);
  // Always drawn, so that the option changes only the sequences that have a restart.
  const restartPosition = random.chance(0.2) ? random.pick([0, 1, count - 1]) : null;
  const planned = mode === 'faults' ? planOrdinaryDay(draft, count) : planMorningAfter(draft, count);
  if (restartsEngine && restartPosition !== null && planned[restartPosition] === undefined)
    planned[restartPosition] = { kind: 'restart-engine', targets: [] };

  const faults: Fault[] = [];
  for (let position = 0; position < count; position++) {
    const fault = planned[position] ?? drawMemberFault(draft);
    noteEffect(members, fault);
    faults.push({ settles: random.chance(0.25), ...fault });
  }
  return { name: `${mode} ${seed}`, seed, faults, recovery };
}

/** Fixes the faults at some positions. The others are drawn later. */
function planOrdinaryDay({ random, focus }: Draft, count: number): (Fault | undefined)[] {
  const planned: (Fault | undefined)[] = Array(count).fill(undefined);
  if (random.chance(0.3)) {
    // The leader goes last, and so has writes that no other member has.
    planned[0] = { kind: random.pick(ordinaryKinds), targets: toTargets(focus, [1, 2]) };
    planned[1] = { kind: random.pick(ordinaryKinds), targets: toTargets(focus, [0]) };
  }
  if (random.chance(0.25)) planned[count - 1] = { kind: 'power-cut', targets: [] };
  return planned;
}

function planMorningAfter({ random, focus }: Draft, count: number): (Fault | undefined)[] {
  const planned: (Fault | undefined)[] = Array(count).fill(undefined);
  const last = count - 1;
  const ranks = focus === 'sentinel' && random.chance(0.6) ? [0, 1, 2] : random.pick(weightedRanksOfVolumes);
  const lostVolumes: Fault = { kind: 'delete-volume', targets: toTargets(focus, ranks) };
  const powerCut: Fault = { kind: 'power-cut', targets: [] };
  const lostNetwork: Fault = { kind: 'remove-network', targets: [] };

  const story = random.pick(['volume', 'volume', 'volume', 'network', 'maintenance']);
  if (story === 'maintenance') {
    // Only a working cluster accepts the command.
    planned[0] = { kind: 'maintenance', targets: [] };
    planned[last] = random.pick([powerCut, powerCut, lostNetwork, undefined]);
  } else if (story === 'network') {
    planned[last] = lostNetwork;
  } else {
    planned[last - 1] = random.pick([powerCut, powerCut, lostNetwork, undefined]);
    planned[last] = lostVolumes;
    // Sentinels have something to forget only after a failover.
    if (focus === 'sentinel' && count > 2)
      planned[0] = { kind: 'stop', targets: toTargets('redis', [0]), settles: true };
  }
  return planned;
}

const toTargets = (system: System, ranks: readonly number[]): Target[] => ranks.map((rank) => ({ system, rank }));

function drawMemberFault({ random, members, focus }: Draft): Fault {
  for (;;) {
    const kind = random.pick(ordinaryKinds);
    const system = random.chance(0.55) ? focus : random.pick(systems);
    const targets = toTargets(system, random.pick(weightedRanks));
    if (selectMembers(members, targets).every(appliesTo[kind])) return { kind, targets };
  }
}

const selectMembers = (members: readonly Member[], targets: readonly Target[]): Member[] =>
  members.filter((member) => targets.some(({ system, rank }) => system === member.system && rank === member.rank));

const conditionAfter = {
  kill: 'stopped',
  stop: 'stopped',
  pause: 'paused',
  remove: 'removed',
  'delete-volume': 'removed',
  'power-cut': 'stopped',
  'remove-network': 'stopped',
  // The restart policy is unless-stopped, which leaves out what `docker kill` or `docker stop` has ended.
  'restart-engine': 'running',
} as const;

function noteEffect(members: readonly Member[], { kind, targets }: Fault): void {
  if (kind === 'maintenance') return;
  for (const member of targets.length === 0 ? members.filter(isUp) : selectMembers(members, targets)) {
    if (kind === 'disconnect') member.isConnected = false;
    else member.condition = conditionAfter[kind];
  }
}
