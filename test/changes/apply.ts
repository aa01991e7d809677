import type { Consent } from '../../source/changes/guard.ts';
import { createActionProgress, type Line, toRunProgress } from '../../source/changes/progress.ts';
import { type Proposal, proposeChange } from '../../source/changes/propose.ts';
import type { Request } from '../../source/changes/request.ts';
import { runChange } from '../../source/changes/run.ts';
import { toSession } from '../../source/changes/session.ts';
import type { ActionDependencies } from '../../source/systems/contract/actions/types.ts';

type Options = Partial<Consent> & { log?: (text: string) => void; begin?: (line: Line) => void };

/** Runs a proposal's first plan. By default, it is confirmed as with `--yes`. */
export function applyProposal(dependencies: ActionDependencies, proposal: Proposal, options: Options = {}) {
  const { log = () => {}, begin = () => {}, ...consent } = options;
  const { signal } = new AbortController();
  const progress = { ...toRunProgress(createActionProgress({ log, signal })), begin };
  const given: Consent = { plan: proposal.plans[0], by: 'flag', accepts: () => false, ...consent };
  return runChange(proposal, given, { session: toSession(dependencies), progress, signal });
}

export const applyRequest = async (dependencies: ActionDependencies, request: Request, options?: Options) =>
  applyProposal(dependencies, await proposeChange(toSession(dependencies), request), options);
