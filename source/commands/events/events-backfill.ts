import { connectEngine } from '../../engine/connect.ts';
import type { Monitor } from '../../monitor/types.ts';
import { defaultLookbackMs, loadPastEvents } from './events-backlog.ts';
import { incidentsFromDrills } from './events-incidents.ts';

/** Adds the hour before monitoring began to a monitor's timeline. @throws StackError if the engine is unreachable */
export async function backfillLastHourOfEvents(
  monitor: Monitor,
  { host, env }: { readonly host: string | null; readonly env: NodeJS.ProcessEnv },
): Promise<void> {
  const view = monitor.store.get();
  const first = view?.events[0];
  if (view === null || first === undefined) return;
  const engine = await connectEngine({ host, env });
  try {
    const range = { since: first.at - defaultLookbackMs, until: first.at };
    const { events: pastEvents, reports } = await loadPastEvents({ engine, env, snapshot: view.snapshot }, range);
    monitor.addPastEvents(pastEvents, (events) => incidentsFromDrills(reports, events));
  } finally {
    engine.close();
  }
}
