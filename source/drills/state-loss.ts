import { formatList, sanitizeLine } from '../base/format.ts';
import { systemNames } from '../systems/by-system.ts';
import type { DrillReport, StackState } from '../systems/kit/drills/types.ts';
import { describeLosses } from '../systems/kit/inspection.ts';
import { systems } from '../systems/systems.ts';
import { joinSentences } from './judge.ts';
import { leaderOf } from './recovery.ts';

/** Adds what the leaders had before the drill and lack after it, apart from the test writes. The verdict is unchanged. */
export async function addStateLossToReport(report: DrillReport, before: StackState, after: StackState | null) {
  const measured = systemNames.filter((name) => report.systems.some(({ system }) => system === name));
  const bySystem = measured.map(async (system) => {
    const { inventory } = (await systems[system].inspection?.()) ?? {};
    const [was, is] = [before, after].map((state) => {
      const leader = state && leaderOf(state.report, system);
      return state === null || leader === null ? null : inventory?.(state.snapshot, leader);
    });
    return (was && is ? describeLosses(was, is) : []).map((what) => ({ system, what: sanitizeLine(what) }));
  });
  const stateLost = (await Promise.all(bySystem)).flat();
  if (stateLost.length === 0) return report;
  const text = `The drill lost ${formatList(stateLost.map(({ system, what }) => `${what} (${system})`))}`;
  return { ...report, stateLost, why: joinSentences([report.why, text]) };
}
