/** Decides which starts may run without asking the user. Pure. */
import type { PreparedChange } from './prepare.ts';
import type { PlannedChange } from './types.ts';

/**
 * Leaves out the changes to the jobs that the user has chosen to run at every start (`always`), and so has agreed to.
 */
function withoutRoutineJobs(
  { facts }: Pick<PreparedChange, 'facts'>,
  changes: readonly PlannedChange[],
): readonly PlannedChange[] {
  const routine = facts.services.filter(({ jobAnswer }) => jobAnswer === 'always').map(({ name }) => name);
  return changes.filter(({ service }) => !routine.includes(service));
}

/** Whether the start replaces nothing, repeats no job unasked and loses nothing, and so needs no consent. */
export function isHarmlessStart({ plan, request, facts }: PreparedChange): boolean {
  // A pull due to `pull_policy` seldom brings a new image, so the user is asked only after it has brought one.
  const expectsNewImages = request.builds || request.pull === 'always';
  const expected = expectsNewImages ? [...plan.changes, ...plan.possibleChanges] : plan.changes;
  const onlyStarts = withoutRoutineJobs({ facts }, expected).every(
    ({ kind, outcome }) => ['create', 'resume', 'reconnect'].includes(kind) || (kind === 'start' && outcome === 'runs'),
  );
  return onlyStarts && plan.losses.length === 0;
}
