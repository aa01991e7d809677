import { clip, sanitizeLine } from '../../base/format.ts';
import type { Level } from '../../base/levels.ts';
import { problemsOf } from '../../model/finding.ts';
import type { Report } from '../../model/report.ts';
import { orderByCause } from '../../stack/causes/groups.ts';

/** The exit codes of a monitoring plugin (Nagios convention). */
export const verdictExitCodes: Readonly<Record<Level, number>> = { ok: 0, degraded: 1, down: 2, unknown: 3 };

const maxLength = 160;

/** Formats the verdict and its first cause for a status bar, without colours: `DOWN shop: db is stopped (exit 1)`. */
export function formatStatusLine({ stack, verdict }: Report): string {
  const [cause] = orderByCause(problemsOf(verdict));
  const title = `${verdict.level.toUpperCase()} ${stack}`.trim();
  return clip(sanitizeLine(cause === undefined ? title : `${title}: ${cause.text}`), maxLength);
}
