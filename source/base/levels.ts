import type { Level } from '../stack/report.ts';

/** Severity order, from best to worst. `unknown` is worse than `ok` but better than a known problem. */
export const ranks: Readonly<Record<Level, number>> = { ok: 0, unknown: 1, degraded: 2, down: 3 };

/** Returns the worst level among the reasons, or `ok` if there are none. */
export const worst = (reasons: readonly { readonly level: Level }[]): Level =>
  reasons.reduce<Level>((level, reason) => (ranks[reason.level] > ranks[level] ? reason.level : level), 'ok');
