import { toProblem } from '../base/errors.ts';
import { isShipped } from '../engine/compose/shipped.ts';
import type { ProbedMember } from '../stack/snapshot.ts';
import { systemNames } from '../systems/by-system.ts';
import type { Check, Diagnosis, Doctor, Finding } from '../systems/kit/check.ts';
import type { DoctorFacts } from './facts-types.ts';

/** Runs the checks on the facts and returns the findings, most severe first. Has no side effects. */
export function diagnose(
  facts: DoctorFacts,
  checks: readonly Check[],
  { at, tookMs }: { readonly at: number; readonly tookMs: number },
): Diagnosis {
  // Without a stack, only the machine checks apply.
  const applicable = checks.filter(({ area }) => area === 'machine' || (hasStack(facts) && isAreaPresent(area, facts)));
  const findings = applicable.flatMap((check) => findingsOf(check, facts));
  const stack = facts.seen?.snapshot.stack ?? '';
  return {
    schema: 1,
    at: new Date(at).toISOString(),
    stack: !hasStack(facts) || stack === '' ? null : stack,
    tookMs: Math.round(tookMs),
    checks: applicable.length,
    findings: findings.toSorted((a, b) => severityOrder[a.level] - severityOrder[b.level]),
    unread: facts.unread,
  };
}

/** Skips systems that the stack does not have. If the monitor has no state, any system may be present. */
function isAreaPresent(area: Exclude<Check['area'], 'machine'>, { seen, containers }: DoctorFacts): boolean {
  return area === 'containers' ? containers.length > 0 : seen === null || seen.snapshot[area] != null;
}

/** Members that a project file lists by address, without a container. */
export const listedMembers = ({ seen }: DoctorFacts): readonly ProbedMember<unknown>[] =>
  systemNames
    .flatMap<ProbedMember<unknown>>((system) => seen?.snapshot[system] ?? [])
    .filter(({ container }) => container === '');

/** Members listed by address count as a stack, even without containers. */
const hasStack = (facts: DoctorFacts): boolean => facts.containers.length > 0 || listedMembers(facts).length > 0;

/** True for a custom stack. With no stack at all, remedies assume the shipped one. */
const isCustomStack = (facts: DoctorFacts): boolean =>
  hasStack(facts) && !facts.containers.some(({ labels }) => isShipped(labels));

const severityOrder: Readonly<Record<Finding['level'], number>> = { bad: 0, warning: 1 };

function findingsOf(check: Check, facts: DoctorFacts): readonly Finding[] {
  const { id, area, what, why, source } = check;
  const defaultFix = isCustomStack(facts) ? (check.elsewhere ?? check.mend) : check.mend;
  return check.find(facts).map(({ level, subject, text, how, mend = defaultFix }) => {
    return { check: id, area, what, level, subject, text, how, why, mend, source };
  });
}

/** Creates a doctor that runs `examination`. Concurrent requests share a single run. */
export function createDoctor(examination: () => Promise<Diagnosis>): Doctor {
  const listeners = new Set<() => void>();
  let latest: Diagnosis | null = null;
  let inFlight: Promise<Diagnosis> | null = null;
  let lastError: string | null = null;
  const notifyListeners = (): void => {
    for (const listener of listeners) listener();
  };

  const runExamination = async (): Promise<Diagnosis> => {
    try {
      latest = await examination();
      lastError = null;
      return latest;
    } catch (error) {
      lastError = toProblem(error).message;
      throw error;
    } finally {
      inFlight = null;
      notifyListeners();
    }
  };

  return {
    examine() {
      if (inFlight !== null) return inFlight;
      const run = runExamination();
      inFlight = run;
      notifyListeners();
      return run;
    },
    latest: {
      get: () => latest,
      subscribe(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    },
    doing: () => ({ looking: inFlight !== null, trouble: lastError }),
  };
}
