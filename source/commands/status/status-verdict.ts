import { clip } from '../../base/format.ts';
import { suggestFixForReason } from '../../doctor/doctor-hints.ts';
import { type Finding, fixOf } from '../../model/finding.ts';
import type { Report } from '../../model/report.ts';
import { type CauseGroup, groupByCause, kindOf } from '../../stack/causes.ts';
import { clustersIn, describeStackSize } from '../../stack/clusters.ts';
import { describeHostTolerance } from '../../stack/hosts.ts';
import { systemNames } from '../../systems/by-system.ts';
import { systemByName } from '../../systems/systems.ts';
import { type Colour, colourize, levelColours, type TextOptions, wrapWords } from '../../text/plain-table.ts';

/** Scripts read piped output, so only a terminal gets the root causes first. */
export type VerdictOptions = TextOptions & { readonly isTerminal?: boolean };

const labelWidth = 8;
const indent = ' '.repeat(labelWidth + 4);
/** A longer quote would push the fix out of the first lines. `--json` has all of it. */
const maxEvidenceLines = 2;

/** Formats the block at the top of `status`: the level, the findings and the tolerances. */
export function verdictLines(report: Report, options: VerdictOptions): string[] {
  const { level, reasons } = report.verdict;
  const titleParts = [report.stack, report.profile ?? '', describeStackSize(report)];
  const title = clip(titleParts.filter((part) => part !== '').join(' · '), options.width - level.length - 2);
  const headline = `${colourize(level.toUpperCase(), levelColours[level], options.color)}  ${title}`;
  const tolerances = toleranceLines(report, options);
  if (!options.isTerminal)
    return [headline, ...tolerances, ...reasons.flatMap((reason) => plainLines(reason, options))];

  const problems = reasons.filter((reason) => reason.level !== 'ok');
  const notes = reasons.filter((reason) => reason.level === 'ok');
  return [
    headline,
    ...groupByCause(problems).flatMap((group) => groupLines(group, report, options)),
    ...tolerances,
    ...notes.flatMap((note) => plainLines(note, options)),
  ];
}

function toleranceLines(report: Report, { width }: TextOptions): string[] {
  const canLose: string[] = [];
  for (const system of systemNames) {
    for (const cluster of clustersIn(report, system)) {
      const tolerance = systemByName(system)?.canLose?.(cluster.report);
      const label = cluster.name ? `${system} ${cluster.name}` : system;
      if (tolerance != null) canLose.push(`${label} ${tolerance}`);
    }
  }

  const hosts = describeHostTolerance(report);
  const lines: string[] = [];
  if (canLose.length > 0) lines.push(`  can lose  ${canLose.join(' · ')}`);
  if (hosts !== null) lines.push(`  ${hosts}`);
  return lines.map((line) => clip(line, width));
}

/** Formats a finding under a single label. Its fix is shown only if there is evidence that the fix follows from. */
function plainLines({ level, text, evidence = [], fix }: Finding, options: TextOptions): string[] {
  const fixes = evidence.length === 0 ? [] : (fix?.split('\n') ?? []);
  const lines = [text, ...evidence, ...fixes].flatMap((part) => wrap(part, options));
  if (level === 'ok') return labelled('note', 'dim', lines, options);
  return labelled(level, levelColours[level], lines, options);
}

/** A root cause is labelled with the worst level that it leads to. */
function groupLines({ level, roots, consequences }: CauseGroup, report: Report, options: TextOptions): string[] {
  const lines: string[] = [];
  const shownFixes = new Set<string>();
  for (const root of roots) {
    lines.push(...labelled(level, levelColours[level], wrap(root.text, options), options));
    for (const line of root.evidence ?? [])
      lines.push(...labelled('found', 'dim', wrapEvidence(line, options), options));

    const fix = chooseFix(root, report);
    if (fix === '' || shownFixes.has(fix)) continue;

    shownFixes.add(fix);
    const fixLines = fix.split('\n').flatMap((part) => wrap(part, options));
    lines.push(...labelled('fix', 'bold', fixLines, options));
  }

  // That each member of a stopped project is stopped goes without saying.
  if (roots[0]?.code === 'containers.project-stopped') return lines;

  const effects = consequences.flatMap(({ text }) => labelled('effect', 'dim', wrap(text, options), options));
  return [...lines, ...effects];
}

/**
 * Returns the finding's fix or, for a stopped container without one, the command that starts it. Hints that say "press
 * …" are meant for the interactive screen, and are skipped.
 */
function chooseFix(finding: Finding, report: Report): string {
  const isStopped = finding.fix === undefined && kindOf(finding) === 'stopped';
  const hint = isStopped ? suggestFixForReason(finding, { report, findings: [], allowsActions: false }) : null;
  return hint === null || hint.startsWith('press ') ? fixOf(finding) : hint;
}

const wrap = (text: string, { width }: TextOptions): string[] => wrapWords(text, width - indent.length);

function wrapEvidence(text: string, options: TextOptions): string[] {
  const lines = wrap(text, options);
  const rest = lines.splice(maxEvidenceLines - 1).join(' ');
  return rest === '' ? lines : [...lines, clip(rest, options.width - indent.length)];
}

const labelled = (label: string, colour: Colour, lines: readonly string[], { color }: TextOptions): string[] =>
  lines.map((line, index) =>
    index === 0 ? `  ${colourize(label.padEnd(labelWidth), colour, color)}  ${line}` : indent + line,
  );
