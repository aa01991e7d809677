import type { Explanation } from '../../model/evidence.ts';
import { toAdvice } from '../../model/finding.ts';
import { findCopySource } from '../../systems/advice/copy-source.ts';
import { findCrashCause, findStalePidFix, knownCrashCauses } from '../../systems/advice/restart-causes.ts';
import { wasKilledForMemory } from '../explain/exits.ts';
import type { ExplainInput, Source } from '../explain/scope.ts';

/** Returns the fix for a quoted error, if it is known. Another container may run any program, so the servers' fixes do not apply. */
export function findKnownFix(
  line: string,
  { system, details }: Source,
  { inspections, report }: ExplainInput,
): Pick<Explanation, 'fix' | 'knownCause'> {
  if (details === null) return {};
  if (system === null && wasKilledForMemory(details))
    return { fix: 'Raise its memory limit (mem_limit) or that of the engine, or reduce its memory use.' };
  if (system === null) return findStalePidFix(line, details);

  const systemCauses = inspections.get(system)?.log.knownCauses ?? [];
  const source = findCopySource(report, details.container.name);
  const cause = findCrashCause([line], [...systemCauses, ...knownCrashCauses], source);
  return cause === null ? findStalePidFix(line, details) : { ...toAdvice(cause), knownCause: cause.cause };
}
