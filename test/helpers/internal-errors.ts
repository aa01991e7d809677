import { onTestFinished, vi } from 'vitest';
import { internalErrors } from '../../source/base/internal-errors.ts';

/** Lets one test outlive internal errors, as the product does. Returns the errors that are reported from now on. */
export function allowInternalErrors(): readonly string[] {
  const reported: string[] = [];
  vi.stubEnv('PAWS_TOP_STRICT', '0');
  const unsubscribe = internalErrors.subscribe((text) => text !== null && reported.push(text));
  onTestFinished(() => {
    unsubscribe();
    internalErrors.clear(); // an earlier test may have left a screen open, which also listens
    vi.unstubAllEnvs();
  });
  return reported;
}

/** Throws what JavaScript throws at a mistake in the code. */
export function throwBug(): never {
  throw new TypeError('planted bug');
}
