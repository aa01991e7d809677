import type { StackComponent, StackEvent } from '../../base/events.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { Incident } from '../../model/incident.ts';
import { describeInjectedFault } from './events-history.ts';

/** Matching tolerance: the engine's event comes slightly before or after the drill's recorded injection time. */
const toleranceMs = 1_000;

/**
 * Returns the incidents that drills caused, sorted by end time and linked to the matching `events`. There is no
 * incident for a system that stayed healthy during the drill, or for one that never regained its redundancy.
 */
export function incidentsFromDrills(reports: readonly DrillReport[], events: readonly StackEvent[]): Incident[] {
  const incidents = reports.flatMap((report) => incidentsFromDrill(report, events));
  return incidents.sort((a, b) => (a.to ?? a.from) - (b.to ?? b.from));
}

function incidentsFromDrill(report: DrillReport, events: readonly StackEvent[]): Incident[] {
  const { drill, target, fault, injectedAt, systems } = report;
  if (injectedAt === null) return [];

  const from = Date.parse(injectedAt);
  const by = `drill ${sanitizeLine(drill)}`;
  const incidents: Incident[] = [];
  for (const { system, phases, outageMs } of systems) {
    if (phases.redundantMs === null || phases.redundantMs <= 0) continue;

    const to = from + phases.redundantMs;
    const during = events.filter(({ at }) => at >= from - toleranceMs && at <= to + toleranceMs);
    const related = during.filter((event) => event.by === by || event.source === system);
    const [first] = related;
    if (first === undefined) continue;

    incidents.push({
      id: first.id,
      system: system as StackComponent,
      from,
      to,
      cause: { text: describeInjectedFault({ fault, target }), by },
      affected: target.split(', ').map(sanitizeLine),
      phases,
      outageMs,
      outageSince: null,
      open: [],
      events: related.map(({ id }) => id),
    });
  }
  return incidents;
}
