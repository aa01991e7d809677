import { memo, use } from 'react';
import { levelMark, type PaneId } from '../../systems/contract/pane.ts';
import { type FrameStyle, frameInnerSize } from '../../text/box.ts';
import { areSpansEqual, joinSpans, type Spans, span, spansWidth } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { markedRowSymbol } from '../actions/state-marks.ts';
import { type AreaSize, ThemeContext } from '../components/Area.tsx';
import { Frame } from '../components/Frame.tsx';
import { MouseArea } from '../components/MouseArea.tsx';
import { StatusLines } from '../components/Rows.tsx';
import { layOutTableRows, visibleTableRows } from '../frame/rows.ts';
import type { PagePane } from './page.ts';

/** Exactly what a pane shows. It is plain data, so that the results of two polls can be compared. */
export type TablePaneProps = {
  readonly id: PaneId;
  readonly title: Spans;
  readonly corner: Spans;
  readonly rows: readonly PaneRow[];
  readonly form: 'collapsed' | 'open' | 'focused';
};
type PaneRow = Readonly<{ key: string | null; cells: Spans; isSelected?: boolean; isMarked?: boolean }>;

export const TablePane = memo(function TablePane({ id, title, corner, rows, form }: TablePaneProps) {
  const sign = use(ThemeContext).paint.strong(markedRowSymbol);
  return form === 'collapsed' ? (
    <MouseArea targetAt={() => ({ pane: id, key: null, summary: true })}>
      <StatusLines lines={[title]} />
    </MouseArea>
  ) : (
    <Frame
      title={title}
      corner={corner}
      edge={form === 'focused' ? 'cyan' : 'faint'}
      rows={rows.map(({ cells }) => cells)}
      gutter={rows.map(({ isMarked }) => (isMarked ? sign : ' '))}
      isSelected={(row) => rows[row]?.isSelected === true}
      targetAt={(row) => ({ pane: id, key: rows[row]?.key ?? null, summary: false })}
    />
  );
}, isSamePane);

function isSamePane(a: TablePaneProps, b: TablePaneProps): boolean {
  if (a.id !== b.id || a.form !== b.form || a.rows.length !== b.rows.length) return false;
  if (!areSpansEqual(a.title, b.title) || !areSpansEqual(a.corner, b.corner)) return false;
  return a.rows.every(({ key, cells, isSelected, isMarked }, index) => {
    const row = b.rows[index];
    return (
      row?.key === key && row.isSelected === isSelected && row.isMarked === isMarked && areSpansEqual(row.cells, cells)
    );
  });
}

type PaneState = PagePane & {
  readonly isFocused?: boolean;
  readonly selectedKey?: string | undefined;
  readonly marks?: readonly string[] | undefined;
  readonly filter?: string | undefined;
};

/** Returns the props of a pane that is only its title line. The rule after its name fills `nameColumns`. */
export function selectSummary(state: PaneState, columns: number, nameColumns = 0): TablePaneProps {
  const { content } = state;
  const summary = content?.summaryFacts ?? content?.facts ?? [];
  const facts =
    content === null || content.sections.some(({ keys }) => keys.length > 0) || summary.length > 0
      ? summary
      : [span(content.emptyMessage, 'faint')];
  const title = paneTitle({ ...state, content: content && { ...content, facts } }, columns - 2, nameColumns);
  return { id: state.pane.id, title, corner: [], rows: [], form: 'collapsed' };
}

/** Returns the props of an open pane. Only the rows that fit in `area` are drawn. */
export function selectVisibleRows(state: PaneState, area: AreaSize, frame: FrameStyle): TablePaneProps {
  const { pane, content, isFocused, selectedKey, marks = [], filter = '' } = state;
  const { columns, lines } = frameInnerSize(frame, area.columns, area.lines);
  const table = layOutTableRows(content?.sections ?? [], columns, lines);
  const visible = visibleTableRows(table, selectedKey, lines, pane.id === 'timeline');
  const rows = visible.rows.map(({ key, draw }): PaneRow => {
    return { key, cells: draw(), isSelected: key === selectedKey, isMarked: key !== null && marks.includes(key) };
  });
  if (content?.sections.every(({ keys }) => keys.length === 0))
    rows[0] = { key: null, cells: [span(content.emptyMessage, 'faint')] };

  const marked = marks.length === 0 ? [] : [span(`${marks.length} marked`, 'strong')];
  const filtered = filter === '' ? [] : [span('filter ', 'faint'), span(sanitizeText(filter), 'strong')];
  const corner = joinSpans([marked, filtered, visible.position], ' ');
  const title = paneTitle(state, area.columns - 4 - (corner.length === 0 ? 0 : spansWidth(corner) + 2));
  return { id: pane.id, title, corner, rows, form: isFocused ? 'focused' : 'open' };
}

/**
 * Builds a pane's title from its key, a status mark if it is not ok, its name, and as many facts as fit. A pane that is
 * only this line has `nameColumns`, and always keeps its first fact.
 */
function paneTitle({ pane, content, isFocused }: PaneState, available: number, nameColumns?: number): Spans {
  const level = content?.level ?? 'ok';
  const mark = level === 'ok' ? [] : [levelMark(level), span(' ')];
  const title = content?.title ?? pane.title;
  const name = [span(pane.label, 'key'), span(' '), ...mark, span(title, isFocused ? 'strong' : 'plain')];
  const rule = ` ${'─'.repeat(2 + Math.max(0, (nameColumns ?? 0) - title.length - spansWidth(mark)))} `;

  // Dim the facts while the status is unknown, because they may be stale.
  const facts = (content?.facts ?? []).map((fact) => (level === 'unknown' ? span(fact.text, 'faint') : fact));

  const withFacts = (count: number): Spans => [
    ...name,
    ...facts.slice(0, count).flatMap((fact, index) => [span(index === 0 ? rule : ' · ', 'faint'), fact]),
  ];

  let count = facts.length;
  while (count > (nameColumns === undefined ? 0 : 1) && spansWidth(withFacts(count)) > available) count -= 1;
  return withFacts(count);
}
