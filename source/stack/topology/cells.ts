/** The pieces that both forms of the topology diagram are made of. */
import type { TopologyCluster, TopologyLink, TopologyNode } from '../../model/topology.ts';
import { levelMark } from '../../systems/contract/pane.ts';
import { span, spansWidth, type TextSpan } from '../../text/spans.ts';
import { truncateEnd, widthOf } from '../../text/text.ts';

/** A span that may belong to a selectable node. */
export type Cell = TextSpan & { readonly key?: string };
export type DiagramLine = readonly Cell[];

/** Joins as many facts as fit. The first is truncated rather than dropped. */
function fitFacts(facts: readonly string[], columns = Number.POSITIVE_INFINITY): string {
  const text = facts.join(' · ');
  if (widthOf(text) <= columns) return text;
  return facts.length > 1 ? fitFacts(facts.slice(0, -1), columns) : truncateEnd(text, Math.max(0, columns));
}

export function nameCells({ key, kind, name, level, isLeader }: TopologyNode, columns = 32): DiagramLine {
  const mark = level === 'ok' ? [] : [levelMark(level), span(' ')];
  const star = isLeader ? ' ★' : '';
  const text = truncateEnd(name, Math.max(1, columns - spansWidth(mark) - star.length)) + star;
  const nameSpan = span(text, isLeader || level !== 'ok' ? 'strong' : 'plain');
  const isSelectable = kind === 'member' || kind === 'proxy';
  return [...mark, isSelectable ? { ...nameSpan, key } : nameSpan];
}

export const factCell = ({ facts, level }: TopologyNode, columns?: number): Cell =>
  span(fitFacts(facts, columns), level === 'down' ? 'strong' : 'faint');

export function linkCells(
  { state, facts }: Pick<TopologyLink, 'state' | 'facts'>,
  arrow: string,
  columns?: number,
): DiagramLine {
  const marks = { ok: [span(arrow)], broken: [span('✖', 'bad')], wrong: [span(`${arrow}✖`, 'bad')] }[state];
  const text = fitFacts(facts, columns && columns - spansWidth(marks) - 1);
  return [...marks, span(` ${text}`, state === 'ok' ? 'plain' : 'strong')];
}

export function titleCells({ title, level, facts }: TopologyCluster, columns: number): DiagramLine {
  const start = [span(title, 'strong'), span(' '), levelMark(level), span(' ')];
  return [...start, span(fitFacts(facts, columns - spansWidth(start)), level === 'ok' ? 'plain' : 'strong')];
}

/** Builds a line from parts that start at given columns, in ascending order. */
export function placeCells(parts: readonly (readonly [column: number, cells: DiagramLine])[]): DiagramLine {
  const line: Cell[] = [];
  let end = 0;
  for (const [column, cells] of parts) {
    if (cells.length === 0) continue;
    if (column > end) line.push(span(' '.repeat(column - end)));
    line.push(...cells);
    end = Math.max(end, column) + spansWidth(cells);
  }
  return line;
}
