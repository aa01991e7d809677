import { judgeDrill } from '../drills/judge/judge.ts';
import type { RehearsedFault } from '../drills/judge/rehearsal.ts';
import { cutKinds, type TrialResult } from '../model/drills/rehearsal.ts';
import type { DrillReport } from '../model/drills/report.ts';
import { listFixes } from './fixes.ts';
import { identifyLibraries } from './libraries.ts';
import { runRehearsal } from './rehearsal.ts';
import type { RehearsalOptions } from './state.ts';

export const rehearsalId = 'rehearse';

const unmeasured = { planned: [], measurements: [], apps: [], limits: {} };

/**
 * Runs a rehearsal, has it judged, and builds its report. `formatRepeat` returns the command for one trial. `onTrials`
 * gets the provisional results after each trial.
 */
export async function reportRehearsal(
  options: RehearsalOptions,
  formatRepeat: (id: string) => string,
  onTrials?: (trials: readonly TrialResult[], total: number) => void,
): Promise<DrillReport> {
  const { relays, argv, signal } = options;
  const startedAt = new Date().toISOString();
  function reportProgress(evidence: RehearsedFault, total: number): void {
    onTrials?.(judgeDrill({ ...unmeasured, stopped: false, fault: evidence }).rehearsal?.trials ?? [], total);
  }
  const { fault, error } = await runRehearsal(options, onTrials && reportProgress);
  const stopped = signal.aborted;
  const ending = error === null ? { stopped } : { stopped, error: { code: error.code, text: error.message } };
  const { verdict, why, codes, rehearsal } = judgeDrill({ ...ending, ...unmeasured, fault });
  if (rehearsal === undefined) throw new Error('the rehearsal was not judged');
  const { trials } = rehearsal;

  // A trial names its system, and not its relay.
  const identified = [...Map.groupBy(relays, ({ system }) => system)].map(async ([system, group]) => {
    const clientNames = new Set(group.flatMap((relay) => [...relay.clientNames]));
    return [system, await identifyLibraries({ system, clientNames }, argv)] as const;
  });
  const libraries = new Map(await Promise.all(identified));
  function addAdvice(trial: TrialResult): TrialResult {
    if (trial.verdict === 'passed') return trial;
    // A failure that depends on earlier trials shows again only with the same selection, or with all cuts.
    const repeat = formatRepeat(trial.needsEarlierTrials ? options.only.join() || cutKinds.join() : trial.id);
    return { ...trial, repeat, fixes: listFixes(trial, libraries.get(trial.system) ?? []) };
  }

  const target = relays.map(({ name }) => name).join(', ');
  return {
    schema: 1,
    drill: rehearsalId,
    does: "Cuts the application's connection at each statement, and imitates an outage, a demotion and a black hole.",
    stack: target,
    target,
    fault: 'relay',
    startedAt,
    injectedAt: null,
    endedAt: new Date().toISOString(),
    healed: true,
    isImitation: true,
    systems: [],
    rehearsal: { ...rehearsal, trials: trials.map(addAdvice) },
    timeline: [],
    // As in a drill, an unmet precondition leaves nothing to judge.
    verdict: error?.kind === 'precondition' && trials.length === 0 ? 'not-run' : verdict,
    why,
    codes,
  };
}
