import type { ReportFormat } from '../../source/drills/report/document.ts';
import { buildHistoryDocument } from '../../source/drills/report/history-document.ts';
import { printHtml } from '../../source/drills/report/print/html.ts';
import { printMarkdown } from '../../source/drills/report/print/markdown.ts';
import { printTerminal } from '../../source/drills/report/print/terminal.ts';
import { buildResultsDocument, type Results } from '../../source/drills/report/results-document.ts';
import type { DrillReport } from '../../source/model/drills/report.ts';
import type { TextOptions } from '../../source/text/plain-table.ts';
import { drawDocument } from '../../source/ui/drills/draw-document.ts';

type Options = Partial<TextOptions & Omit<Results, 'runs'>>;

const toTextOptions = (options: Partial<TextOptions>): TextOptions => ({ color: false, width: 80, ...options });

/** Prints the runs as `paws-top drill` or the screen would. */
export function printRuns(format: ReportFormat, runs: readonly DrillReport[], options: Options = {}): string {
  const document = buildResultsDocument({ name: runs[0]?.drill ?? '', runs, ...options }, format);
  if (format === 'html') return printHtml(document);
  if (format === 'markdown') return printMarkdown(document);
  if (format === 'terminal') return printTerminal(document, toTextOptions(options));

  const lines = drawDocument(document, toTextOptions(options).width).flat();
  return lines.map((spans) => spans.map(({ text }) => text).join('')).join('\n');
}

export const printHistory = (
  ...[drill, saved, options]: [...Parameters<typeof buildHistoryDocument>, TextOptions]
): string => printTerminal(buildHistoryDocument(drill, saved), options);
