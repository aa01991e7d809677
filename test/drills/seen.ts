import type { PatroniSettings } from '../../source/base/usage.ts';
import { catalogue } from '../../source/drills/catalogue.ts';
import { planDrill } from '../../source/drills/plan.ts';
import { report } from '../../source/stack/assess.ts';
import type { Snapshot } from '../../source/stack/snapshot.ts';
import type { Drill, DrillPlan, Facts, Seen } from '../../source/systems/kit/drills/types.ts';
import * as h from '../helpers/snapshots.ts';

/** Returns the stack state for a snapshot: the snapshot and its report. */
export const seenAs = (snapshot: Snapshot): Seen => ({ snapshot, report: report(snapshot) });

/** Returns the state of the healthy full stack, with these modifiers applied. */
export const seenWith = (...modifiers: h.Modifier[]): Seen => seenAs(h.having(h.healthySnapshot(), ...modifiers));

export const facts: Facts = { etcdElectionMs: 1000, netem: true, remote: null, journal: [], leaseLeftMs: null };

/** Finds a drill in the catalogue by id. */
export function drillCalled(id: string): Drill {
  const drill = catalogue.find((one) => one.id === id);
  if (drill === undefined) throw new Error(`no drill is called ${id}`);
  return drill;
}

export const planOf = (id: string, seen: Seen = seenWith(), known: Partial<Facts> = {}): DrillPlan =>
  planDrill(drillCalled(id), seen, { ...facts, ...known });

/** Returns modifiers that make every Patroni member report these settings. */
export const settingPatroni = (change: Partial<PatroniSettings>): h.Modifier[] =>
  ['patroni1', 'patroni2', 'patroni3'].map((name) =>
    h.claiming('patroni', name, () => ({ settings: { ...h.patroniSettings, ...change } })),
  );

/** Returns modifiers that make every Sentinel monitor the master with these timings. */
export const settingSentinels = (change: { downAfterMs?: number; failoverTimeoutMs?: number }): h.Modifier[] =>
  ['sentinel1', 'sentinel2', 'sentinel3'].map((name) =>
    h.claiming('sentinel', name, (claim) => ({ masters: claim.masters.map((master) => ({ ...master, ...change })) })),
  );
