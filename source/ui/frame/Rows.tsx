import { Text, useIsScreenReaderEnabled, useWindowSize } from 'ink';
import { useInsertionEffect } from 'react';
import type { RowWriter } from '../terminal/row-writer.ts';

type RowsProps = { readonly lines: readonly string[]; readonly writer: Pick<RowWriter, 'setRows' | 'invalidate'> };

/** Passes the screen's lines to the writer, since they need no layout. A screen reader gets them from Ink, as text. */
export function Rows({ lines, writer }: RowsProps) {
  const hasScreenReader = useIsScreenReaderEnabled();
  const { columns, rows } = useWindowSize();
  // Insertion effects are the only ones that run before Ink renders.
  // biome-ignore lint/correctness/useExhaustiveDependencies: a resize moves or cuts what the terminal shows
  useInsertionEffect(() => writer.invalidate(), [writer, columns, rows]);
  useInsertionEffect(() => writer.setRows(hasScreenReader ? [] : lines));
  return hasScreenReader ? <Text>{lines.map((line) => line.trimEnd()).join('\n')}</Text> : null;
}
