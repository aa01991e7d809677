import { toProblem } from '../base/errors.ts';
import type { Diagnosis, Doctor } from '../systems/contract/diagnosis/check.ts';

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
    status: () => ({ isRunning: inFlight !== null, error: lastError }),
  };
}
