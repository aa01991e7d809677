import type { ProgressOutput } from '../../changes/progress.ts';
import { type Session, withMembers } from '../../changes/session.ts';
import { requireConsent } from '../consent.ts';
import { printPlan } from './print-plan.ts';

/** Makes the `saveSnapshot` of a request for consent; undefined on a platform without snapshots. */
export function offerSnapshot(
  session: Session,
  stderr: ProgressOutput,
  signal: AbortSignal,
): (() => Promise<void>) | undefined {
  if (session.engine.platform.openVolumes === undefined) return undefined;
  const log = (text: string): void => void stderr.write(`${text}\n`);
  return () =>
    withMembers(session, async (dependencies) => {
      const { proposeSave, saveFirst } = await import('../../changes/save-first.ts');
      const proposal = await proposeSave(dependencies);
      const [{ effects, demand }] = proposal.plans;
      printPlan(stderr, effects);
      if (demand.need !== 'nothing') await requireConsent({}, { remote: demand.remote, signal });
      log((await saveFirst(proposal, { dependencies, signal, log })).text);
    });
}
