import process from 'node:process';
import type { Access, Engine } from '../engine/types.ts';
import type { DrillPlan, Facts, Ground, JournalEntry } from '../systems/kit/drills/types.ts';
import { breakables } from './breakables.ts';
import { hasNetem } from './faults/fault-network.ts';
import { isLeftBehind, isOfLedgers } from './journal/heal.ts';
import { isOnEngine, type Journal } from './journal/journal.ts';

/** The initial facts, before anything has been read. */
export const noFacts: Facts = {
  netem: null,
  remote: null,
  journal: [],
  running: null,
};

/** Reads the planning facts that a snapshot lacks. Keeps `netem` from `before`, since the kernel does not change. */
export async function readFacts(ground: Ground, journal: Journal, before: Facts): Promise<Facts> {
  const { engine, project } = ground;
  const access = await ground.survey();
  const [details, listed] = await Promise.all([engine.list(), journal.list()]);
  const entries = listed.entries.filter(
    (entry) => entry.project === project && isOnEngine(ground.env, entry, engine.address),
  );
  const left = await Promise.all(entries.map((entry) => isLeftBehind(entry, Date.now())));
  // Ledger rows that this process's earlier drill could not delete do not block a new drill.
  const isRest = (entry: JournalEntry) =>
    entry.undo.length > 0 && isOfLedgers(entry) && entry.owner.pid === process.pid;
  const living = entries.find((entry, index) => !left[index] && !isRest(entry));
  const told = [...breakables].map(([system, { facts }]) => {
    const names = new Set(access.flatMap(({ member }) => (member.system === system ? [member.container] : [])));
    return facts?.(details.filter(({ container }) => names.has(container.name)));
  });
  return {
    ...Object.assign({}, ...told),
    netem: before.netem,
    remote: engine.local ? null : engine.machine.name,
    journal: entries.filter((_, index) => left[index]),
    running: living === undefined ? null : { pid: living.owner.pid, drill: living.drill },
  };
}

/** Checks whether the engine's kernel supports netem, using a sidecar of a running member. Needs the helper image. */
export async function readNetem(engine: Engine, project: string): Promise<boolean | null> {
  const running = (await engine.list()).find(
    ({ container }) =>
      container.project === project &&
      container.state === 'running' &&
      engine.swarm?.refusal(container.id, 'delay') == null,
  );
  return running === undefined ? null : hasNetem(engine.control, running.container.id, project);
}

/** Reads fast-changing facts just before the fault is injected, for the systems that the plan covers. */
export async function lastFacts({ predictions }: DrillPlan, access: readonly Access[]): Promise<Partial<Facts>> {
  const asked = Object.keys(predictions).map((system) => breakables.get(system)?.lastFacts?.(access));
  return Object.assign({}, ...(await Promise.all(asked)));
}
