/** Decides which starts may run without asking the user. Pure. */
import type { PreparedChange } from './prepare.ts';

/** Whether the start replaces no server, repeats no `manual` job and loses nothing, and so needs no consent. */
export function isHarmlessStart({ plan, request, facts }: PreparedChange): boolean {
  // A pull due to `pull_policy` seldom brings a new image, so the user is asked only after it has brought one.
  const expectsNewImages = request.builds || request.pull === 'always';
  const expected = expectsNewImages ? [...plan.changes, ...plan.possibleChanges] : plan.changes;
  const routineJobs = facts.services.filter(({ isJob, isManual }) => isJob && !isManual).map(({ name }) => name);
  const onlyStarts = expected
    .filter(({ service }) => !routineJobs.includes(service))
    .every(
      ({ kind, outcome }) =>
        ['create', 'resume', 'reconnect'].includes(kind) || (kind === 'start' && outcome === 'runs'),
    );
  return onlyStarts && plan.losses.length === 0;
}
