import { summariseChanges } from './compose/describe.ts';
import type { Plan } from './plan/plan.ts';
import type { Request } from './request.ts';
import type { Result } from './steps/step.ts';

/** Says in one sentence what a run has achieved. Pure. */
export function summariseResult(request: Request, { summary }: Plan, { text, wayBack, applied }: Result): string {
  // A replacement's summary names its targets already.
  const others = applied.flatMap(({ plan, request: { services } }) =>
    plan.changes.filter(({ service }) => request.kind !== 'replace' || !services?.includes(service)),
  );
  const isProfile = request.kind === 'profile';
  const changes = request.kind === 'services' || (others.length > 0 && !isProfile) ? summariseChanges(others) : null;
  const parts = [text ?? summary, changes, wayBack].filter(Boolean);
  return parts.join('; ') || 'nothing was left to do';
}
