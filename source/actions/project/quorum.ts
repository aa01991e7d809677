/** Waits until a cluster of equal members can accept writes. A member's answer does not show that. */
import { StackError } from '../../base/errors.ts';
import type { SystemName } from '../../base/topology.ts';
import { problemsOf } from '../../model/finding.ts';
import type { StackState } from '../../model/view.ts';
import type { ActionRunContext } from '../../systems/contract/actions/types.ts';

const quorumTimeoutMs = 60_000;

/** A rejected login is an answer, but no evidence of a quorum. */
function isUnread(system: SystemName, { snapshot }: StackState): boolean {
  const members = snapshot[system] ?? [];
  return members.length > 0 && !members.some(({ reading }) => reading.status === 'ok');
}

function findQuorumProblem(system: SystemName, { report }: StackState): string | null {
  const codes = [`${system}.no-quorum`, `${system}.no-leader`];
  return problemsOf(report.verdict).find(({ code }) => codes.includes(code))?.text ?? null;
}

/** @throws StackError `timeout` if the members have no quorum, or none can be read */
export async function waitForQuorum(
  system: SystemName,
  { dependencies, signal }: Pick<ActionRunContext, 'dependencies' | 'signal'>,
): Promise<void> {
  await dependencies.refresh();
  let problem: string | null = null;
  function hasQuorum(state: StackState): boolean {
    // A poll without answers leaves the earlier evidence standing.
    problem = isUnread(system, state) ? (problem ?? 'no member can be read') : findQuorumProblem(system, state);
    return problem === null;
  }
  const options = { timeoutMs: quorumTimeoutMs, what: `${system} has a quorum`, signal };
  await dependencies.waitUntil(hasQuorum, options).catch((error: unknown) => {
    if (!(error instanceof StackError) || error.kind !== 'timeout' || problem === null) throw error;
    throw new StackError(error.code, `${error.message}: ${problem}; \`paws-top status\` shows the cause`);
  });
}
