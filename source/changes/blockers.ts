import { type ErrorCode, StackError } from '../base/errors.ts';

/** Why a plan cannot run now. */
export type Blocker = {
  readonly code: ErrorCode;
  readonly message: string;
  /** The project name of the included stack, if it holds the port that is needed. */
  readonly includedStack?: string;
  /** It may end by itself, as when a member is about to answer. */
  readonly mayPass?: boolean;
};

/** @throws StackError with every reason why the plan cannot run, and the code of the first */
export function assertUnblocked({ blockers }: { readonly blockers: readonly Blocker[] }): void {
  const [first] = blockers;
  if (first !== undefined) throw new StackError(first.code, blockers.map(({ message }) => message).join('\n'));
}

export const createOutdatedError = (): StackError =>
  new StackError(
    'precondition.plan-changed',
    'the plan is out of date and was not applied; try again to get a new plan',
  );
