import type { DrillReport, DrillVerdict } from '../../model/drills/report.ts';
import { listAppSections } from '../report/app-view.ts';
import { escapeMarkdown, escapeMarkup } from '../report/markup.ts';
import { formatAppSectionMarkdown } from '../report/report-markdown.ts';
import { type Scorecard, scorecardNotes, scorecardTable, summarizeScorecard } from './scorecard.ts';

/** Formats the scorecard for a pull request. */
export function formatScorecardMarkdown(
  runs: readonly DrillReport[],
  scorecard: Scorecard,
  verdict: DrillVerdict,
): string {
  const { titles, isFigure, rows } = scorecardTable(scorecard);
  const formatRow = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const alignments = titles.map((_, column) => (isFigure(column) ? '---:' : '---'));
  const body = rows.map((row) => {
    const cells = row.cells.map(escapeMarkdown);
    return formatRow(row.verdict === 'passed' ? cells : cells.map((text) => `**${text}**`));
  });

  return [
    `### Failure drills: ${verdict} (${summarizeScorecard(runs, scorecard)})`,
    '',
    formatRow(titles),
    formatRow(alignments),
    ...body,
    '',
    ...scorecardNotes(runs, scorecard).map((text) => `- ${escapeMarkdown(text)}`),
    '',
    ...runs.flatMap(formatAppSections),
  ].join('\n');
}

function formatAppSections(run: DrillReport): readonly string[] {
  const sections = listAppSections(run).map((section) => `${formatAppSectionMarkdown(section)}\n`);
  return sections.length === 0 ? [] : [`#### ${escapeMarkdown(run.drill)}\n`, ...sections];
}

const drillColumn = 0;
const systemColumn = 1;

export function renderScorecardHtml(runs: readonly DrillReport[], scorecard: Scorecard): string {
  const { titles, isFigure, rows } = scorecardTable(scorecard);
  const head = titles.map((title, column) => `<th${isFigure(column) ? ' class="n"' : ''}>${title}</th>`);
  const body = rows.map(({ verdict, cells }) => {
    const runNumber = runs.findIndex(({ drill }) => drill === cells[drillColumn]) + 1;
    const columns = cells.map(escapeMarkup).map((text, column) => {
      if (column === drillColumn) return `<td><a href="#run-${runNumber}">${text}</a></td>`;
      if (column === systemColumn) return `<td>${text}</td>`;
      return `<td class="${isFigure(column) ? 'n' : verdict}">${text}</td>`;
    });
    return `<tr>${columns.join('')}</tr>`;
  });
  const notes = scorecardNotes(runs, scorecard).map((text) => `<p class="does">${escapeMarkup(text)}</p>`);
  const heading = `<h2>Scorecard <small>${summarizeScorecard(runs, scorecard)}</small></h2>`;
  const table = `<table><thead><tr>${head.join('')}</tr></thead><tbody>${body.join('')}</tbody></table>`;
  return `<section class="runs">${heading}${table}${notes.join('')}</section>`;
}
