import { memo, use } from 'react';
import { levelMark, type PaneContent } from '../../systems/contract/pane.ts';
import { joinSpans, type Spans, span, spansWidth } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { markedRowSymbol } from '../actions/state-marks.ts';
import { ThemeContext, useArea } from '../components/Area.tsx';
import { Frame, useFrameInside } from '../components/Frame.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { MouseArea } from '../components/MouseArea.tsx';
import { StatusLines } from '../components/Rows.tsx';
import { layOutTableRows, visibleTableRows } from '../frame/rows.ts';
import type { OverviewPane } from './panes.ts';

export type TablePaneProps = Pick<OverviewPane, 'id' | 'label' | 'title'> & {
  /** The pane's part of the report, as tables. Null until the first report. */
  readonly content: PaneContent | null;
  readonly isFocused?: boolean;
  readonly isCollapsed?: boolean;
  readonly selectedKey?: string | undefined;
  readonly marks?: readonly string[] | undefined;
  readonly filter?: string | undefined;
  /** Without a selection, the last rows are shown. */
  readonly showsEnd?: boolean;
  /** In a very large stack, only the visible containers are sampled. */
  readonly listsContainers?: boolean;
};

export const TablePane = memo(function TablePane(props: TablePaneProps) {
  return props.isCollapsed ? <Summary {...props} /> : <Tables {...props} />;
});

function Summary(props: TablePaneProps) {
  const { columns } = useArea();
  const content = props.content && { ...props.content, facts: props.content.summaryFacts ?? props.content.facts };
  // A single fact is cut rather than dropped.
  const available = content?.facts.length === 1 ? Infinity : columns - 2;
  return (
    <MouseArea targetAt={() => ({ pane: props.id, key: null, summary: true })}>
      <StatusLines lines={[paneTitle({ ...props, content }, available)]} />
    </MouseArea>
  );
}

function Tables(props: TablePaneProps) {
  const { id, content, isFocused, selectedKey, marks = [], filter = '', showsEnd = false } = props;
  const { columns, lines } = useFrameInside();
  const table = layOutTableRows(content?.sections ?? [], columns, lines);
  const { rows, position } = visibleTableRows(table, selectedKey, lines, showsEnd);
  const keys = rows.map(({ key }) => key);
  useKeyLayout(props.listsContainers ? { containers: keys.filter((key) => key !== null) } : {});

  const shown = rows.map(({ draw }) => draw());
  if (content?.sections.every(({ keys }) => keys.length === 0)) shown[0] = [span(content.emptyMessage, 'faint')];
  const sign = use(ThemeContext).paint.strong(markedRowSymbol);
  const marked = marks.length === 0 ? [] : [span(`${marks.length} marked`, 'strong')];
  const filtered = filter === '' ? [] : [span('filter ', 'faint'), span(sanitizeText(filter), 'strong')];
  const corner = joinSpans([marked, filtered, position], ' ');
  return (
    <Frame
      title={paneTitle(props, useArea().columns - 4 - (corner.length === 0 ? 0 : spansWidth(corner) + 2))}
      corner={corner}
      edge={isFocused ? 'cyan' : 'faint'}
      rows={shown}
      gutter={keys.map((key) => (key !== null && marks.includes(key) ? sign : ' '))}
      isSelected={(row) => selectedKey !== undefined && keys[row] === selectedKey}
      targetAt={(row) => ({ pane: id, key: keys[row] ?? null, summary: false })}
    />
  );
}

/** Builds a pane's title from its key, a status mark if it is not ok, its name, and as many facts as fit. */
function paneTitle({ label, title, content, isFocused }: TablePaneProps, available: number): Spans {
  const level = content?.level ?? 'ok';
  const name = [
    span(`${label} `, 'faint'),
    ...(level === 'ok' ? [] : [levelMark(level), span(' ')]),
    span(content?.title ?? title, isFocused ? 'strong' : 'plain'),
  ];

  // Dim the facts while the status is unknown, because they may be stale.
  const facts = (content?.facts ?? []).map((fact) => (level === 'unknown' ? span(fact.text, 'faint') : fact));

  const withFacts = (count: number): Spans => [
    ...name,
    ...facts.slice(0, count).flatMap((fact, index) => [span(index === 0 ? ' ── ' : ' · ', 'faint'), fact]),
  ];

  let count = facts.length;
  while (count > 0 && spansWidth(withFacts(count)) > available) count -= 1;
  return withFacts(count);
}
