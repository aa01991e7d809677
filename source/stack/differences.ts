import type { Told } from '../base/events.ts';
import { plain } from '../base/format.ts';
import { amountOf } from './clusters.ts';
import { containerDifferences } from './container-differences.ts';
import { hostDifferences } from './hosts.ts';
import type { Report } from './report.ts';
import { type KnownSystems, knownSystems, systemDifferences } from './system-differences.ts';
import { type KnownLevels, knownLevels, moods, verdictDifferences } from './verdict-differences.ts';

/** An event that has no ID or time yet. */
export type Difference = Omit<Told, 'at'>;

/** The previous report, plus the last known values for anything that it could not determine. */
export type Known = { readonly report: Report; readonly systems: KnownSystems; readonly levels: KnownLevels };

/**
 * Returns the events between two reports in reading order: engine and containers, systems, then the verdict. The first
 * report yields only a "watching" event. All events get the time `at` (epoch ms). Pass `known` to the next call.
 */
export function eventsBetween(
  before: Known | null,
  next: Report,
  at: number,
): { readonly events: readonly Told[]; readonly known: Known } {
  const differences = before === null ? [watching(next)] : between(before, next);
  return {
    events: differences.map((difference) => ({ ...difference, at })),
    known: {
      report: next,
      systems: knownSystems(next, before?.systems),
      levels: knownLevels(next, before?.levels),
    },
  };
}

function between({ report: previous, systems, levels }: Known, next: Report): Difference[] {
  const verdicts = verdictDifferences(previous, next, levels);
  const [engine = null, ...hosts] = [engineDifference(previous, next) ?? [], hostDifferences(previous, next)].flat();
  // Merge the loss of the engine and the resulting verdict change into one event.
  const judged = engine === null ? undefined : verdicts.find(({ system }) => system === 'engine');
  return [
    ...(engine === null ? [] : [{ ...judged, ...engine }]),
    ...hosts,
    ...containerDifferences(previous.containers, next.containers),
    ...systemDifferences(previous, next, systems),
    ...verdicts.filter((line) => line !== judged),
  ];
}

function watching(report: Report): Difference {
  const { stack, verdict } = report;
  const text = `watching ${plain(stack)}: ${verdict.level}, ${amountOf(report)}`;
  return { source: 'paws-top', subject: null, level: verdict.level === 'ok' ? 'info' : moods[verdict.level], text };
}

function engineDifference(previous: Report, next: Report): Difference | null {
  if (previous.engine.state === next.engine.state) return null;
  const back = next.engine.state === 'connected';
  const why = next.engine.error === undefined ? '' : `: ${plain(next.engine.error)}`;
  const text = back ? 'engine answers again' : `engine lost${why}`;
  return { source: 'docker', system: 'engine', subject: null, level: back ? 'good' : 'bad', text };
}
