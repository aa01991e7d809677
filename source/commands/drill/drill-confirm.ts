import type { DrillFacts, DrillPlan } from '../../systems/contract/drills/types.ts';
import { type ConsentFlags, requireConsent, type TerminalPrompt } from '../consent.ts';

/** Several drills that one confirmation covers. */
type DrillSequence = { readonly name: string; readonly plan: DrillPlan } & Pick<DrillPlan, 'commands'>;

/**
 * Asks the user to confirm a drill by typing the target's name, unless `--yes` was given. For a remote engine, the user
 * must type the host name, unless `--yes-remote` was given.
 * @throws StackError `usage` without a terminal, `precondition` if the user types something else
 */
export function promptToConfirmDrill(
  {
    flags,
    confirm,
    signal,
  }: { readonly flags: ConsentFlags; readonly confirm: TerminalPrompt; readonly signal: AbortSignal },
  { remote, areServersLocal }: Pick<DrillFacts, 'remote' | 'areServersLocal'>,
  run: DrillPlan | DrillSequence,
): Promise<void> {
  const isSequence = 'name' in run;
  // `remote` is the engine's host, or null if it is local. A single plan already holds the word to type, in `confirm`.
  const word = isSequence ? (remote ?? run.name) : run.confirm;
  const title = isSequence ? run.name : `${run.drill.id}: ${run.drill.does}`;

  // `areServersLocal` is set only for members given by loopback addresses. It is false if a port may be a tunnel.
  const isLocal = remote === null || areServersLocal === true;
  const subject = areServersLocal === false ? 'a drill through a port that may be a tunnel or a proxy' : 'the drill';
  const summary = [title, ...(run.commands ?? [])].join('\n  ');
  return requireConsent(flags, { remote: isLocal ? null : remote, subject, summary, word, signal, prompt: confirm });
}
