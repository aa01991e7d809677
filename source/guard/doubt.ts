import type { Danger, Harm } from '../model/guard.ts';

/** Makes a danger of what could not be checked. The advice for a certain loss may not apply, so none is added. */
export const toDoubt = (text: string, harm: Harm = 'data-loss'): Danger => ({
  harm,
  text,
  hasFix: true,
  isDoubt: true,
});
