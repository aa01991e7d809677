/** Text components for dialogs. Their styles come from the theme, which applies NO_COLOR and the user's colours. */
import { Box, Text } from 'ink';
import { use } from 'react';
import { flushMargin, paintLine, paintSelectedLine, type Spans, span } from '../../text/spans.ts';
import { sanitizeText, truncateStart } from '../../text/text.ts';
import type { Style } from '../../text/theme.ts';
import { ThemeContext, useArea } from './Area.tsx';
import { MouseArea, toLayerTarget } from './MouseArea.tsx';

type LineProps = { readonly children: Spans | string; readonly style?: Style; readonly isSelected?: boolean };

/** One line, which is cut to fit. A string is sanitized; spans must already be. */
export function Line({ children, style, isSelected }: LineProps) {
  const theme = use(ThemeContext);
  const spans = typeof children === 'string' ? [span(sanitizeText(children), style)] : children;
  const margin = spans[0]?.isFlush ? flushMargin : 0;
  const painted = (isSelected ? paintSelectedLine : paintLine)(spans, useArea().columns + margin, theme);
  const text = <Text>{theme.encode(painted).trimEnd() || ' '}</Text>;
  return margin === 0 ? text : <Box marginLeft={-margin}>{text}</Box>;
}

export const Lines = ({ lines }: { readonly lines: readonly Spans[] }) =>
  // biome-ignore lint/suspicious/noArrayIndexKey: texts may repeat, and have no state
  lines.map((line, index) => <Line key={index}>{line}</Line>);

export const bullets = {
  note: span('· ', 'faint'),
  warning: span('▲ ', 'warning'),
  error: span('✖ ', 'bad'),
  done: span('✔ ', 'good'),
} as const;

/** A text field with an optional error beside it. Long input is cut at its start, so that the cursor stays visible. */
export function TextInput({ value, error = null }: { readonly value: string; readonly error?: string | null }) {
  const { columns } = useArea();
  const shown = truncateStart(sanitizeText(value, 4_000), error === null ? columns - 4 : Math.max(8, columns - 40));
  const errorSpans = error === null ? [] : [span(' ✖', 'bad'), span(` ${sanitizeText(error)}`, 'strong')];
  return <Line>{[span('> ', 'strong'), span(shown), span('▏'), ...errorSpans]}</Line>;
}

type ConfirmationProps = Readonly<{ expected: string; purpose: string; typed: string; error: string | null }>;

export const TypedConfirmation = ({ expected, purpose, typed, error }: ConfirmationProps) => (
  <>
    <Line>{[span('Type '), span(sanitizeText(expected), 'strong'), span(` and press Enter to ${purpose}:`)]}</Line>
    <TextInput value={typed} error={error} />
  </>
);

/** A list that would fill the dialog scrolls with its selection. An arrow marks an end that has more. */
export function Choices({ labels, selected = 0 }: { readonly labels: readonly string[]; readonly selected?: number }) {
  const room = Math.max(5, useArea().lines - 2);
  const first = Math.max(0, Math.min(selected - Math.floor(room / 2), labels.length - room));
  const last = Math.min(labels.length, first + room) - 1;
  function markOf(index: number): string {
    if (index === selected) return '›';
    if (index === first && first > 0) return '↑';
    return index === last && last < labels.length - 1 ? '↓' : ' ';
  }
  return [...labels.entries()].slice(first, last + 1).map(([index, label]) => (
    <MouseArea key={index} targetAt={() => toLayerTarget(index)}>
      <Line isSelected={index === selected}>{`${markOf(index)} ${label}`}</Line>
    </MouseArea>
  ));
}
