/** Waits until a cluster of equal members can accept writes. A member's answer does not show that. */
import { StackError } from '../../base/errors.ts';
import { isAnswer } from '../../base/reading.ts';
import type { SystemName } from '../../base/topology.ts';
import { problemsOf } from '../../model/finding.ts';
import type { StackState } from '../../model/view.ts';
import type { ActionRunContext } from '../../systems/contract/actions/types.ts';

const quorumTimeoutMs = 60_000;

/** Whether paws-top reaches no member. That says nothing about the quorum: the members may listen where it cannot go. */
function isOutOfReach(system: SystemName, { snapshot }: StackState): boolean {
  const members = snapshot[system] ?? [];
  return members.length > 0 && !members.some(({ reading }) => isAnswer(reading));
}

function findQuorumProblem(system: SystemName, { report }: StackState): string | null {
  const codes = [`${system}.no-quorum`, `${system}.no-leader`];
  return problemsOf(report.verdict).find(({ code }) => codes.includes(code))?.text ?? null;
}

/** Only warns if no member can be read. @throws StackError `timeout` if members answer, and have no quorum */
export async function waitForQuorum(
  system: SystemName,
  { dependencies, signal, log }: Pick<ActionRunContext, 'dependencies' | 'signal' | 'log'>,
): Promise<void> {
  await dependencies.refresh();
  let problem: string | null = null;
  function hasNoQuorumProblem(state: StackState): boolean {
    // A poll without answers leaves the earlier evidence standing.
    if (!isOutOfReach(system, state)) problem = findQuorumProblem(system, state);
    return problem === null;
  }
  const options = { timeoutMs: quorumTimeoutMs, what: `${system} has a quorum`, signal };
  const state = await dependencies.waitUntil(hasNoQuorumProblem, options).catch((error: unknown) => {
    if (!(error instanceof StackError) || error.kind !== 'timeout' || problem === null) throw error;
    throw new StackError(error.code, `${error.message}: ${problem}; \`paws-top status\` shows the cause`);
  });
  // A rejected login is an answer, but no evidence of a quorum.
  const members = state.snapshot[system] ?? [];
  if (members.length === 0 || members.some(({ reading }) => reading.status === 'ok')) return;
  log(
    `warning: cannot tell whether ${system} has a quorum: no member can be read; \`paws-top status\` shows the cause`,
  );
}
