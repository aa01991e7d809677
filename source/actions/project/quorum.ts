/** Waits until a cluster of equal members can accept writes. A member's answer does not show that. */
import { StackError } from '../../base/errors.ts';
import type { Reading } from '../../base/reading.ts';
import type { SystemName } from '../../base/topology.ts';
import { problemsOf } from '../../model/finding.ts';
import type { StackState } from '../../model/view.ts';
import type { ActionRunContext } from '../../systems/contract/actions/types.ts';

const quorumTimeoutMs = 60_000;

/** A rejected login is an answer too. */
export const isAnswer = (reading: Reading<unknown>): boolean =>
  reading.status === 'ok' ||
  !['timeout', 'refused', 'closed', 'not-running'].includes(reading.problem?.kind ?? 'timeout');

/** Says why the system has no quorum; null if it has one, or if its members do not let us check. Pure. */
export function findQuorumProblem(system: SystemName, { snapshot, report }: StackState): string | null {
  const codes = [`${system}.no-quorum`, `${system}.no-leader`];
  const problem = problemsOf(report.verdict).find(({ code }) => codes.includes(code));
  if (problem !== undefined) return problem.text;

  // A starting etcd serves no client until it has joined a quorum (etcd, server/embed/serve.go, ReadyNotify).
  const members = snapshot[system] ?? [];
  const isSilent = members.length > 0 && !members.some(({ reading }) => isAnswer(reading));
  return isSilent ? 'no member answers' : null;
}

/** @throws StackError `timeout` */
export async function waitForQuorum(
  system: SystemName,
  { dependencies, signal }: Pick<ActionRunContext, 'dependencies' | 'signal'>,
): Promise<void> {
  await dependencies.refresh();
  let problem: string | null = null;
  function hasQuorum(state: StackState): boolean {
    problem = findQuorumProblem(system, state);
    return problem === null;
  }
  const options = { timeoutMs: quorumTimeoutMs, what: `${system} has a quorum`, signal };
  await dependencies.waitUntil(hasQuorum, options).catch((error: unknown) => {
    if (!(error instanceof StackError) || error.kind !== 'timeout' || problem === null) throw error;
    throw new StackError(error.code, `${error.message}: ${problem}; \`paws-top status\` shows the cause`);
  });
}
