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

export const Choices = ({ labels, selected = 0 }: { readonly labels: readonly string[]; readonly selected?: number }) =>
  labels.map((label, index) => (
    <MouseArea key={label} targetAt={() => toLayerTarget(index)}>
      <Line isSelected={index === selected}>{`${index === selected ? '›' : ' '} ${label}`}</Line>
    </MouseArea>
  ));
