/** Derives from a seed a sequence that ends in lost, truncated or damaged files, or in an interrupted start. */
import { createRandom } from '../../changes/compose/differential/design.ts';
import type { Store } from '../members.ts';

/** `ranks` name the store's members by their roles at the beginning: 0 is the leader. */
export type Step = {
  readonly kind:
    | 'kill'
    | 'stop'
    | 'pause'
    | 'await-failover'
    | 'power-cut'
    | 'down'
    | 'truncate'
    | 'zero'
    | 'delete-volume';
  readonly ranks: readonly number[];
};

export type Sequence = {
  readonly name: string;
  readonly store: Store;
  readonly steps: readonly Step[];
  /** The first `up` that starts this many containers gets SIGKILL. */
  readonly killAfter: number | null;
};

const on = (kind: Step['kind'], ...ranks: number[]): Step => ({ kind, ranks });

export function generateSequence(seed: number, stores: readonly Store[]): Sequence {
  const random = createRandom(`kept ${seed}`);
  const pickOutage = (): Step['kind'] => random.pick(['kill', 'stop', 'pause']);
  const failover = [on(pickOutage(), 0), on('await-failover')];
  const outages = random.pick([
    [],
    [on(pickOutage(), random.pick([1, 2]))],
    [on(pickOutage(), 1), on(pickOutage(), 2)],
    failover,
    [...failover, on(pickOutage(), random.pick([1, 2]))],
  ]);
  const end = on(random.pick(['power-cut', 'power-cut', 'down']));

  const pickDamage = (rank: number): Step => on(random.pick(['truncate', 'zero', 'delete-volume']), rank);
  const [rank, other] = random.pick([
    [0, 1],
    [0, 2],
    [0, 1],
    [1, 0],
    [2, 1],
  ] as const);
  const damages = random.pick([
    [],
    [pickDamage(rank)],
    [pickDamage(rank)],
    [pickDamage(rank)],
    [pickDamage(rank), pickDamage(other)],
  ]);
  const killAfter = damages.length === 0 || random.chance(0.4) ? random.pick([1, 1, 2, 3, 5]) : null;
  return { name: `seed ${seed}`, store: random.pick(stores), steps: [...outages, end, ...damages], killAfter };
}
