import { connectEngine } from '../../engine/connect.ts';
import type { Monitor } from '../../monitor/types.ts';
import { readBacklog, usualMs } from './events-backlog.ts';
import { drilledIncidents } from './events-incidents.ts';

/** Adds the hour before monitoring began to a monitor's timeline. @throws StackError if the engine is unreachable */
export async function recallHour(
  monitor: Monitor,
  { host, env }: { readonly host: string | null; readonly env: NodeJS.ProcessEnv },
): Promise<void> {
  const view = monitor.store.get();
  const first = view?.events[0];
  if (view === null || first === undefined) return;
  const engine = await connectEngine({ host, env });
  try {
    const until = first.at;
    const { told, reports } = await readBacklog(
      { engine, env, snapshot: view.snapshot },
      { since: until - usualMs, until },
    );
    monitor.recall(told, (events) => drilledIncidents(reports, events));
  } finally {
    engine.close();
  }
}
