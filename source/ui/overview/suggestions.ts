import { isApplication } from '../../base/topology.ts';
import type { ContainerRow, Report } from '../../model/report.ts';

/** An action's id, and what the footer calls its key in this situation. */
export type Suggestion = { readonly action: string; readonly label: string };

/** Lists what is most useful for a container now, best first. The footer and the action menu put these in front. */
export function suggestActions(report: Report, container: string | null): readonly Suggestion[] {
  const { project, containers, verdict } = report;
  const row = containers.find(({ name }) => name === container);
  const suggestions: Suggestion[] = [];
  if (project?.state === 'stopped') suggestions.push({ action: 'stack.up', label: 'start project' });
  else if (verdict.reasons[0]?.code === 'engine.nothing-to-watch')
    suggestions.push({ action: 'stack.up', label: 'start' });
  if (row === undefined) return suggestions;

  if (row.differsFromFile && !row.isOrphan) suggestions.push({ action: 'stack.apply', label: 'apply changes' });
  if (row.watch?.activity === 'off' && row.state === 'running')
    suggestions.push({ action: 'stack.watch', label: 'watch' });
  suggestions.push(suggestForState(row));
  if (row.hasBuild && isApplication(row) && !row.isNotStarted)
    suggestions.push({ action: 'container.rebuild', label: 'rebuild' });
  return suggestions;
}

function suggestForState({ state, isJob, hasOldImage }: ContainerRow): Suggestion {
  if (state === 'running' || state === 'restarting') return { action: 'container.restart', label: 'restart' };
  if (state === 'paused') return { action: 'container.unpause', label: 'unpause' };
  if (state === 'missing' || state === 'created') return { action: 'container.up', label: 'start' };
  return isJob || hasOldImage
    ? { action: 'container.run-again', label: 'run again' }
    : { action: 'container.start', label: 'start' };
}
