import type { DrillReason } from '../../model/drills/report.ts';

export const notHealedReason: DrillReason = { code: 'drill.not-healed', text: 'The stack is not fully healed' };
export const drillStoppedReason: DrillReason = {
  code: 'drill.stopped',
  text: 'The drill was stopped before it finished',
};

export const reasonIf = (condition: boolean, code: string, text: string): readonly DrillReason[] =>
  condition ? [{ code, text }] : [];
export const reasonTexts = (reasons: readonly DrillReason[]): string[] => reasons.map(({ text }) => text);
export const reasonCodes = (reasons: readonly DrillReason[]): string[] => reasons.map(({ code }) => code);
/** Joins the texts, and ends each with a period if it has none. */
export const joinSentences = (texts: readonly string[]): string =>
  texts.map((text) => text.replace(/\.?$/, '.')).join(' ');
