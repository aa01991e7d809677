import { sanitizeLine } from '../../base/format.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import { overloadNotes } from '../observe/host-load.ts';
import { type AppSection, listAppSections } from './app-view.ts';
import { describeLoss, listVerdictCaveats } from './availability-view.ts';
import { listClientFacts } from './client-view.ts';
import { escapeMarkdown } from './markup.ts';

export function formatAppSectionMarkdown({ title, subject, facts, output }: AppSection): string {
  const rows = facts.map(({ label, text }) => `| ${label} | ${escapeMarkdown(text)} |`);
  const table = [`| ${title.toLowerCase()} | ${escapeMarkdown(subject)} |`, '| --- | --- |', ...rows].join('\n');
  if (output.length === 0) return table;

  // The code block is indented, because a line of the output could end a fenced one.
  const codeBlock = output.map((line) => `    ${sanitizeLine(line)}`).join('\n');
  return `${table}\n\n${codeBlock}`;
}

/** Formats a report of `paws-top measure` for a pull request or a ticket. */
export function formatMeasurementMarkdown(report: DrillReport): string {
  const sentences = [report.does, report.why, ...overloadNotes(report)].map(escapeMarkdown);
  const headline = [report.verdict, ...listVerdictCaveats([report])].join(' · ');
  const blocks = [`### Measurement: ${headline}`, sentences.join(' ')];
  for (const result of report.systems) {
    const { client, system } = result;
    if (client === undefined) continue;
    const facts = [...listClientFacts(result, client), ['data loss', describeLoss(result)] as const];
    const rows = facts.map(([label, text]) => `| ${label} | ${escapeMarkdown(text)} |`);
    blocks.push([`| ${system} | ${escapeMarkdown(client.endpoint)} |`, '| --- | --- |', ...rows].join('\n'));
  }

  blocks.push(...listAppSections(report).map(formatAppSectionMarkdown));
  return `${blocks.join('\n\n')}\n`;
}
