import { drillCatalogue } from '../../source/drills/plan/catalogue.ts';
import { planDrill } from '../../source/drills/plan/plan.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import type { StackState } from '../../source/model/view.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import type { Drill, DrillFacts, DrillPlan } from '../../source/systems/contract/drills/types.ts';
import type { PatroniSettings } from '../../source/systems/patroni/types.ts';
import * as h from '../helpers/snapshots.ts';

/** Returns the stack state for a snapshot: the snapshot and its report. */
export const stackStateOf = (snapshot: Snapshot): StackState => ({ snapshot, report: assessSnapshot(snapshot) });

/** Returns the state of the healthy full stack, with these modifiers applied. */
export const stackStateWith = (...modifiers: h.Modifier[]): StackState =>
  stackStateOf(h.withChanges(h.healthySnapshot(), ...modifiers));

export const facts: DrillFacts = { etcdElectionMs: 1000, netem: true, remote: null, journal: [], leaseLeftMs: null };

/** Finds a drill in the catalogue by id. */
export function drillById(id: string): Drill {
  const drill = drillCatalogue.find((known) => known.id === id);
  if (drill === undefined) throw new Error(`unknown drill ${id}`);
  return drill;
}

export const planOf = (id: string, state: StackState = stackStateWith(), known: Partial<DrillFacts> = {}): DrillPlan =>
  planDrill(drillById(id), state, { ...facts, ...known });

/** Returns modifiers that make every Patroni member report these settings. */
export const withPatroniSettings = (change: Partial<PatroniSettings>): h.Modifier[] =>
  ['patroni1', 'patroni2', 'patroni3'].map((name) =>
    h.withMemberStatus('patroni', name, () => ({ settings: { ...h.patroniSettings, ...change } })),
  );

/** Returns modifiers that make every Sentinel monitor the master with these timings. */
export const withSentinelSettings = (change: { downAfterMs?: number; failoverTimeoutMs?: number }): h.Modifier[] =>
  ['sentinel1', 'sentinel2', 'sentinel3'].map((name) =>
    h.withMemberStatus('sentinel', name, (status) => ({
      masters: status.masters.map((master) => ({ ...master, ...change })),
    })),
  );
