/** Formats traced statements for the trace list and the comparison page. */
import { formatCount } from '../../base/format.ts';
import type { CutKind } from '../../model/drills/rehearsal.ts';
import type { LiveStatement } from '../../rehearsal/attach/types.ts';
import { maxStatementLength } from '../../systems/contract/relay/messages.ts';
import { type Spans, span, spansWidth } from '../../text/spans.ts';
import { padToWidth, sanitizeText } from '../../text/text.ts';
import type { TraceRow } from './types.ts';

export const cutLabels: Readonly<Record<CutKind, string>> = {
  'answer-lost': 'answer lost',
  'cut-before': 'cut before',
};

const brackets: Readonly<Record<TraceRow['position'], string>> = { only: '  ', first: '╭ ', middle: '│ ', last: '╰ ' };

export const formatStatement = ({ summary }: LiveStatement): string => sanitizeText(summary);

export const isTruncated = (sql: string): boolean => Buffer.byteLength(sql) >= maxStatementLength;

/** The text as it was sent, without its secrets. A Redis command has only its shape. */
export function formatFullText({ sql, text }: LiveStatement): string {
  return (sql ?? text)
    .split('\n')
    .map((line) => sanitizeText(line, Infinity))
    .join('\n');
}

/** Returns '' for a statement that went well. Its `fate` says whether its transaction was committed. */
export function describeResult({ cut, error, fate, role }: LiveStatement): string {
  if (cut !== null) return cutLabels[cut];
  if (error !== null) return `error ${sanitizeText(error)}`;
  if (fate === 'unknown') return 'no answer';
  if (role !== 'write' || fate === 'committed') return '';
  return fate === 'open' ? 'uncommitted' : 'rolled back';
}

/** Sums a field over a row's runs (executions of its statement). Returns null if no run has a value. */
export function sumRuns({ runs }: TraceRow, field: 'rows' | 'durationMs'): number | null {
  let sum: number | null = null;
  for (const run of runs) {
    const value = run[field];
    if (value !== null) sum = (sum ?? 0) + value;
  }
  return sum;
}

/** Draws a row in exactly `columns`. The statement is truncated to leave room for the repeat count and the result. */
export function drawStatement({ runs, latest, position }: TraceRow, columns: number, result: string): Spans {
  const before = [span(brackets[position], 'faint')];
  if (runs.length > 1) before.push(span(`×${formatCount(runs.length)} `, 'strong'));

  const hasFailed = result !== '' && (latest.cut !== null || latest.error !== null);
  const after = hasFailed ? [span(` ✖ ${result}`, 'bad')] : [span(result && ` ${result}`, 'faint')];
  const text = padToWidth(formatStatement(latest), columns - spansWidth(before) - spansWidth(after));
  return [...before, span(text, latest.role === 'write' ? 'strong' : 'plain'), ...after];
}
