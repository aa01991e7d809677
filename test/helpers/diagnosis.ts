import type { Diagnosis } from '../../source/systems/contract/diagnosis/check.ts';
import { eventually } from './stack.ts';

/**
 * Returns the first diagnosis in which no read has timed out, which any may on a busy machine. `runDoctor` returns the
 * diagnosis, or the result of `doctor --json`.
 */
export const completeDiagnosis = (runDoctor: () => Promise<Diagnosis | { readonly stdout: string }>) =>
  eventually(async (): Promise<Diagnosis> => {
    const result = await runDoctor();
    const text = 'stdout' in result ? result.stdout : JSON.stringify(result);
    if (/did not answer (in time|within)/.test(text)) throw new Error(text);
    return JSON.parse(text);
  }, 60_000);
