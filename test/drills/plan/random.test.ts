import { describe, expect, test } from 'vitest';
import { drillCatalogue } from '../../../source/drills/plan/catalogue.ts';
import { pickRandomDrills } from '../../../source/drills/plan/random.ts';
import { isImitation } from '../../../source/systems/contract/drills/fault-kinds.ts';

const draw = (seed: number, steps: number, drills = drillCatalogue) =>
  pickRandomDrills({ seed, steps, drills }).map((drill) => drill.id);

describe('seeded random drills', () => {
  test('seed 7 always gives the same twenty drills', () => {
    expect(draw(7, 20)).toMatchInlineSnapshot(`
      [
        "cascade",
        "etcd-leader-kill",
        "slow-network",
        "patroni-switchover",
        "patroni-leader-stop",
        "patroni-leader-kill",
        "patroni-leader-stop",
        "network-rate",
        "patroni-replica-kill",
        "redis-master-kill",
        "network-rate",
        "etcd-move-leader",
        "redis-master-kill",
        "patroni-leader-stop",
        "network-loss",
        "patroni-leader-partition",
        "patroni-failover",
        "patroni-postgres-crash",
        "patroni-failover",
        "slow-network",
      ]
    `);
  });

  test('the order of the input drills does not matter', () => {
    expect(draw(7, 20, drillCatalogue.toReversed())).toEqual(draw(7, 20));
  });

  test('another seed gives another list, and a longer list starts with the same drills', () => {
    expect(draw(8, 20)).not.toEqual(draw(7, 20));
    expect(draw(7, 30).slice(0, 20)).toEqual(draw(7, 20));
  });

  test('every real fault within the tolerance is eventually picked, no other is, and none twice in a row', () => {
    const drawn = draw(1, 2000);
    expect(drawn.filter((id, index) => id === drawn[index - 1])).toEqual([]);
    const safe = drillCatalogue
      .filter((drill) => !drill.beyondTolerance && !isImitation(drill))
      .map((drill) => drill.id);
    expect(new Set(drawn)).toEqual(new Set(safe));
  });

  test('a single drill is repeated, and no drills give an empty list', () => {
    expect(draw(7, 3, drillCatalogue.slice(0, 1))).toEqual(Array(3).fill(drillCatalogue[0]?.id));
    expect(draw(7, 3, [])).toEqual([]);
  });
});
