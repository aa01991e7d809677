import type { AppResult, DrillReport } from '../../systems/kit/drills/types.ts';
import { seconds } from '../words.ts';

/** The report with what became of the applications: one that has not come back has failed the drill. */
export function withApps(report: DrillReport, apps: readonly AppResult[]): DrillReport {
  if (apps.length === 0) return report;
  const lost = apps.filter(({ backMs }) => backMs === null);
  const told = { ...report, apps, why: [report.why, ...apps.map(appWords)].join(' ') };
  if (lost.length === 0 || report.verdict === 'not-run') return told;
  return { ...told, verdict: 'failed', why: [...lost.map(appWords), report.why].join(' ') };
}

/** A sentence: `http://… answered again after 34.2 s, 12.3 s after its databases took writes.` */
export function appWords({ app, outageMs, backMs, ownMs, why }: AppResult): string {
  if (backMs === null) return `${app} has not come back${why === null ? '' : ` (${why})`}.`;
  if (backMs === 0) return `${app} went on answering (longest gap ${seconds(outageMs)}).`;
  const own =
    ownMs === null ? '' : ownMs < 100 ? ', with its databases' : `, ${seconds(ownMs)} after its databases took writes`;
  return `${app} answered again after ${seconds(backMs)}${own}.`;
}

/** Each cure with its source. */
export const cureWords = ({ cures = [] }: DrillReport): readonly string[] =>
  cures.map(({ text, source }) => `${text} See ${source}`);
